//! The modules that the benchmark deploys.

use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, DataSection, EntityType, ExportKind, ExportSection,
    Function, FunctionSection, ImportSection, MemorySection, MemoryType, Module, TypeSection,
    ValType,
};

/// The counter example.
pub(super) const COUNTER: &[u8] = include_bytes!("../../../testing/modules/counter.wasm");

/// The unit `load_spin`, whose command `spin` is an endless loop.
pub(super) fn spin() -> Vec<u8> {
    let manifest = r#"{"name":"load_spin","entities":[{"name":"thing","state_version":1,
        "items":[{"kind":"command","name":"spin","roles":["anyone"]}]}]}"#;
    let mut types = TypeSection::new();
    types.ty().function([ValType::I32; 2], []);
    types.ty().function([], []);
    let (mut call, mut describe) = (Function::new([]), Function::new([]));
    call.instructions()
        .loop_(BlockType::Empty)
        .br(0)
        .end()
        .end();
    describe
        .instructions()
        .i32_const(0)
        .i32_const(manifest.len() as i32)
        .call(0)
        .end();
    let memory = MemoryType {
        minimum: 1,
        maximum: None,
        memory64: false,
        shared: false,
        page_size_log2: None,
    };
    let mut exports = ExportSection::new();
    exports.export("memory", ExportKind::Memory, 0);
    exports.export("spacegrid_call", ExportKind::Func, 1);
    exports.export("spacegrid_describe", ExportKind::Func, 2);
    let mut module = Module::new();
    module
        .section(&types)
        .section(ImportSection::new().import("spacegrid_v1", "reply", EntityType::Function(0)))
        .section(FunctionSection::new().function(0).function(1))
        .section(MemorySection::new().memory(memory))
        .section(&exports)
        .section(CodeSection::new().function(&call).function(&describe))
        .section(DataSection::new().active(0, &ConstExpr::i32_const(0), manifest.bytes()));
    module.finish()
}
