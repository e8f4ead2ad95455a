//! The Rust client's driver. `tests/generative/clients/drivers.py` describes its protocol.

use std::time::Duration;

use serde_json::{Value, json};
use spacegrid_client::spaces::{Batch, Filter, Lease, Options, Space, Take};
use spacegrid_client::{Error, Gateways, Identity, SharedClient};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::sync::{Mutex, Notify, mpsc};

type Failure = Box<dyn std::error::Error + Send + Sync>;

const FAN_OUT: usize = 5_000;

struct Driver {
    space: Space,
    lease: Duration,
    /// Each is a token and an action.
    actions: Mutex<mpsc::Receiver<(String, String)>>,
}

/// Reports the end of a handler, also of one that is dropped.
struct Running(u64);

impl Drop for Running {
    fn drop(&mut self) {
        println!("left {}", self.0);
    }
}

impl Driver {
    async fn handle(&self, held: &Lease) -> Result<(), Failure> {
        let (key, token) = (&held.entry().key, held.entry().version);
        println!("run {token} {key}");
        let _running = Running(token);
        let rejected_ack = || held.ack_with(Batch::new().check(&format!("{key}-absent"), 1));
        while let Some((named, action)) = self.actions.lock().await.recv().await {
            match action.as_str() {
                _ if named != token.to_string() => {}
                "check" => println!("held {token} {}", held.is_held()),
                "add" => {
                    let sum = json!(held.entry().value.as_u64().unwrap_or(0) + 1);
                    self.space
                        .write_with(key, &sum, Options::new().if_version(token))
                        .await?;
                    println!("added {token}");
                }
                "try-bad-delay" => drop(held.release_after(Duration::from_secs(1 << 33)).await),
                "fan-out" => {
                    for number in 0..FAN_OUT {
                        let space = self.space.clone();
                        tokio::spawn(async move {
                            space.write(&format!("fan/{number}"), &Value::Null).await
                        });
                    }
                }
                "fail" => return Err("boom".into()),
                "crash" => panic!("crash"),
                "postpone" => return Ok(held.release_after(Duration::from_millis(10)).await?),
                "bad-delay" => return Ok(held.release_after(Duration::from_secs(1 << 33)).await?),
                "reject" => return Ok(rejected_ack().await?),
                "reject-ignore" => return rejected_ack().await.or(Ok(())),
                "reject-ack" => {
                    let _ = rejected_ack().await;
                    return Ok(held.ack().await?);
                }
                "result" => {
                    let result =
                        Batch::new().write(&format!("{key}-result"), &1, Options::new().result());
                    return Ok(held.ack_with(result).await?);
                }
                _ => break,
            }
        }
        Ok(())
    }

    async fn work(&self, prefix: &str) -> Result<(), Failure> {
        let take = Take::matching(Filter::prefix(prefix)).lease(self.lease);
        let Err(error) = self
            .space
            .work(&take, |job| async move { self.handle(&job).await })
            .await;
        Err(error.into())
    }

    async fn lock(&self, key: &str) -> Result<(), Failure> {
        let lock = self.space.lock(key, self.lease, Duration::MAX).await?;
        let lock = lock.ok_or("no lock")?;
        lock.guard(self.handle(&lock)).await??;
        Ok(lock.release().await?)
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [url, token_file, space, lease_ms] =
        <[String; 4]>::try_from(arguments).map_err(|_| "four arguments")?;
    let identity = Identity::token_source(move || tokio::fs::read_to_string(token_file.clone()));
    let client = SharedClient::connect(Gateways::new([url])?, identity).await?;
    let ((action_sender, actions), (task_sender, mut tasks)) =
        (mpsc::channel(16), mpsc::channel(16));
    let driver = Driver {
        space: client.space(&space),
        lease: Duration::from_millis(lease_ms.parse()?),
        actions: Mutex::new(actions),
    };
    let stop = Notify::new();
    let read = async {
        let mut lines = BufReader::new(tokio::io::stdin()).lines();
        while let Some(line) = lines.next_line().await? {
            let (first, rest) = line.split_once(' ').unwrap_or((&line, ""));
            let words = (first.to_owned(), rest.to_owned());
            match first {
                "stop" => {
                    stop.notify_one();
                    println!("stopping");
                }
                "work" | "lock" => task_sender.send(words).await?,
                _ => action_sender.send(words).await?,
            }
        }
        Ok(())
    };
    let run = async {
        while let Some((task, name)) = tasks.recv().await {
            let result = tokio::select! {
                biased;
                () = stop.notified() => Ok(()),
                result = Box::pin(driver.work(&name)), if task == "work" => result,
                result = Box::pin(driver.lock(&name)), if task == "lock" => result,
            };
            let code = result
                .as_ref()
                .err()
                .map(|error| error.downcast_ref().and_then(Error::code));
            println!(
                "ended {}",
                code.map_or("ok", |code| code.unwrap_or("error"))
            );
        }
    };
    tokio::select! {
        result = read => result,
        () = run => Ok(()),
    }
}
