//! The functions that the grid offers to a module. The test harness implements them natively.

use crate::types::Time;

/// One method for each import of the module interface. Values are JSON.
pub(crate) trait Host {
    fn input(&self) -> Vec<u8>;
    fn entity_id(&self) -> String;
    fn caller(&self) -> Option<String>;
    fn has_role(&self, role: &str) -> bool;
    fn sender(&self) -> Option<String>;
    fn now(&self) -> Time;
    fn random(&mut self) -> [u8; 32];
    fn get(&self, key: &str) -> Option<Vec<u8>>;
    /// The lowest key above `key`.
    fn next_key(&self, key: &str) -> Option<String>;
    fn put(&mut self, key: &str, value: &[u8]);
    fn delete(&mut self, key: &str);
    fn emit(&mut self, name: &str, data: &[u8]);
    fn set_timer(&mut self, name: &str, key: &str, at: Time, input: &[u8]);
    fn cancel_timer(&mut self, name: &str, key: &str);
    fn send(&mut self, entity: &str, id: &str, name: &str, input: &[u8]);
    fn webhook(&mut self, name: &str, data: &[u8]);
    fn log(&mut self, text: &str);
    fn reply(&mut self, output: &[u8]);
}
