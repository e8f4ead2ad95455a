//! YCSB on etcd, over its native gRPC API: `Range`, `Put`, and one `Txn` for a batch. Reads are linearizable, as by default.

use anyhow::{Context as _, bail};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::client::conn::http2::{SendRequest, handshake};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;

use super::workload::Operation;

// Field numbers of etcd's rpc.proto and kv.proto.
const REQUEST_KEY: u8 = 1;
const PUT_VALUE: u8 = 2;
const OP_RANGE: u8 = 1;
const OP_PUT: u8 = 2;
const TXN_SUCCESS: u8 = 2;
const TXN_RESPONSES: u8 = 3;
const RANGE_KVS: u8 = 2;
const KV_VALUE: u8 = 5;
/// Protobuf's wire type for bytes and messages. All other fields of these messages are varints.
const DELIMITED: u8 = 2;
/// gRPC's compression flag and length.
const PREFIX_BYTES: usize = 5;

fn append_field(out: &mut Vec<u8>, number: u8, content: &[u8]) {
    out.push((number << 3) | DELIMITED);
    let mut length = content.len();
    while length >= 0x80 {
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
    out.extend_from_slice(content);
}

fn take_varint(rest: &mut &[u8]) -> Option<usize> {
    let last = rest.iter().position(|byte| *byte < 0x80)?;
    let bytes = rest.split_off(..=last)?;
    Some(
        bytes
            .iter()
            .rfold(0_usize, |sum, byte| (sum << 7) | usize::from(byte & 0x7f)),
    )
}

/// Advances to the next delimited field with this number, and returns its content.
fn take_field<'a>(rest: &mut &'a [u8], number: u8) -> Option<&'a [u8]> {
    loop {
        let (tag, length) = (take_varint(rest)?, take_varint(rest)?);
        if tag & 7 == usize::from(DELIMITED) {
            let content = rest.split_off(..length)?;
            if tag >> 3 == usize::from(number) {
                return Some(content);
            }
        }
    }
}

fn nested_field<'a>(mut message: &'a [u8], path: &[u8]) -> Option<&'a [u8]> {
    for number in path {
        message = take_field(&mut message, *number)?;
    }
    Some(message)
}

/// A `RangeRequest` or a `PutRequest`.
fn encode(operation: &Operation) -> Vec<u8> {
    let mut message = Vec::new();
    append_field(&mut message, REQUEST_KEY, operation.key.as_bytes());
    if let Some(record) = &operation.record {
        append_field(&mut message, PUT_VALUE, record.as_bytes());
    }
    message
}

pub(super) struct Etcd {
    sender: SendRequest<Full<Bytes>>,
    service: String,
}

impl Etcd {
    pub(super) async fn open(stream: TcpStream) -> anyhow::Result<Self> {
        let service = format!("http://{}/etcdserverpb.KV", stream.peer_addr()?);
        let opening = handshake::<_, _, Full<Bytes>>(TokioExecutor::new(), TokioIo::new(stream));
        let (sender, connection) = Box::pin(opening).await?;
        // The task ends with the sender, whose requests report its errors.
        tokio::spawn(connection);
        Ok(Self { sender, service })
    }

    async fn call(&mut self, method: &str, message: &[u8]) -> anyhow::Result<Bytes> {
        let mut body = vec![0_u8];
        body.extend(u32::try_from(message.len())?.to_be_bytes());
        body.extend_from_slice(message);
        let request = Request::post(format!("{}/{method}", self.service))
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .body(Full::new(Bytes::from(body)))?;
        let (head, body) = self.sender.send_request(request).await?.into_parts();
        let body = body.collect().await?;
        // An error without a body has its status in the headers.
        let trailers = body.trailers().unwrap_or(&head.headers);
        if trailers
            .get("grpc-status")
            .is_none_or(|status| status != "0")
        {
            bail!("etcd rejects {method}: {trailers:?}");
        }
        let body = body.to_bytes();
        Ok(body.slice(PREFIX_BYTES.min(body.len())..))
    }

    pub(super) async fn execute(&mut self, batch: &[Operation]) -> anyhow::Result<()> {
        if let [only] = batch {
            if only.record.is_some() {
                return self.call("Put", &encode(only)).await.map(drop);
            }
            let reply = self.call("Range", &encode(only)).await?;
            return only.check_read(nested_field(&reply, &[RANGE_KVS, KV_VALUE]));
        }
        let mut transaction = Vec::new();
        for operation in batch {
            let kind = if operation.record.is_some() {
                OP_PUT
            } else {
                OP_RANGE
            };
            let mut request = Vec::new();
            append_field(&mut request, kind, &encode(operation));
            append_field(&mut transaction, TXN_SUCCESS, &request);
        }
        let reply = self.call("Txn", &transaction).await?;
        let mut rest: &[u8] = &reply;
        for operation in batch {
            let response =
                take_field(&mut rest, TXN_RESPONSES).context("etcd has left out a response")?;
            if operation.record.is_none() {
                operation.check_read(nested_field(response, &[OP_RANGE, RANGE_KVS, KV_VALUE]))?;
            }
        }
        Ok(())
    }
}
