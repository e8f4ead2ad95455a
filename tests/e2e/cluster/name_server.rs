//! A name server that stops answering.

use nix::sys::signal::Signal;

use crate::support::nodes::Nodes;
use crate::support::{preload, wait_for};

/// Resolves every name to the loopback address. Once the control file exists, each lookup adds a byte to it and never returns.
const STALLING_RESOLVER: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    int control = open(getenv("STALLED_LOOKUPS"), O_WRONLY | O_APPEND);
    if (control >= 0 && write(control, ".", 1) == 1) for (;;) pause();
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
    return real("127.0.0.1", service, hints, found);
}
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stalled_name_server_prevents_neither_a_reconnection_nor_a_shutdown() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(library) = preload::build(folder.path(), "resolver", STALLING_RESOLVER) else {
        test_support::skip!("a stalled name server, because there is no C compiler here");
        return;
    };
    let control = folder.path().join("stalled");
    let environment = [
        (preload::VARIABLE, library.to_str().expect("plain")),
        ("STALLED_LOOKUPS", control.to_str().expect("plain")),
    ];
    let mut nodes = Nodes::start_with(folder.path(), "--no-database", &environment).await;
    nodes.kill(1);
    nodes.use_host_name(1, "peers.test");
    nodes.run_node(1);
    let await_unreachable = async |count: usize| {
        wait_for(&format!("node 1 lacks {count} peers"), async || {
            let status = nodes.status(1).await?;
            let unreachable = status["nodes"][0]["status"]["unreachable"].as_array()?;
            (unreachable.len() == count).then_some(())
        })
        .await;
    };
    await_unreachable(0).await;

    std::fs::write(&control, "").expect("written");
    nodes.set_reachable(1, false);
    await_unreachable(2).await;
    nodes.set_reachable(1, true);
    await_unreachable(0).await;

    nodes.signal(1, Signal::SIGTERM);
    assert_eq!(nodes.await_exit(1).await, Some(0));
    let lookups = std::fs::read(&control).expect("the control file").len();
    assert_eq!(lookups, 2, "one for each peer");
    assert!(nodes.log(1).contains("last known address"));
}
