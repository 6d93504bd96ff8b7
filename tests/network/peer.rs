//! Brokers that follow a script, and the frames that tests exchange with them.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use kdissect::Dissector;
use serde_json::{Value, json};

/// The time after which a test gives up, with a large reserve for slow machines.
pub const LONG: Duration = Duration::from_secs(60);

/// Starts a broker that runs a script for each connection. Returns its port, which the script gets too.
pub fn broker(script: impl Fn(TcpStream, u16) + Send + Sync + 'static) -> u16 {
    let (listener, script) = (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::new(script));
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let script = Arc::clone(&script);
            thread::spawn(move || script(stream, port));
        }
    });
    port
}

/// Starts a broker that answers each request with the body that `answer` returns, and closes if that is `None`.
pub fn answering(answer: impl Fn(&Value, u16) -> Option<Value> + Send + Sync + 'static) -> u16 {
    broker(move |stream, port| serve(stream, |request| answer(request, port)))
}

pub fn serve(mut stream: impl Read + Write, mut answer: impl FnMut(&Value) -> Option<Value>) {
    while let Some(bytes) = read_frame(&mut stream) {
        let Some(request) = kdissect::dissect(&bytes).ok().filter(|request| !request.is_malformed()) else {
            return;
        };
        let mut request: Value = serde_json::from_str(&request.to_json()).unwrap();
        request["text"] = String::from_utf8_lossy(&bytes).into();
        let Some(body) = answer(&request) else { return };
        let (api, version) = (request["apiName"].as_str().unwrap(), request["apiVersion"].as_i64().unwrap());
        _ = stream.write_all(&frame(
            "response",
            api,
            version,
            request["correlationId"].as_i64().unwrap(),
            body,
        ));
    }
}

/// A port on which nothing listens. It stays taken as the local port of the connection that is returned.
pub fn closed_port() -> (u16, TcpStream) {
    let stream = connect(broker(|mut stream, _| _ = stream.read(&mut [0])));
    (stream.local_addr().unwrap().port(), stream)
}

pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

pub fn address(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

pub fn connect(port: u16) -> TcpStream {
    let stream = TcpStream::connect(address(port)).unwrap();
    stream.set_read_timeout(Some(LONG)).unwrap();
    stream
}

pub fn frame(direction: &str, api: &str, version: i64, id: i64, body: Value) -> Vec<u8> {
    let mut message = json!({"direction": direction, "apiName": api, "apiVersion": version, "correlationId": id, "body": body});
    if direction == "request" {
        message["clientId"] = "kiln".into();
    }
    Dissector::default().encode(&message.to_string()).unwrap()
}

pub fn request(api: &str, version: i64, id: i64, body: Value) -> Vec<u8> {
    frame("request", api, version, id, body)
}

/// Returns `None` at the end of the stream.
pub fn read_frame(stream: &mut impl Read) -> Option<Vec<u8>> {
    let mut size = [0; 4];
    stream.read_exact(&mut size).ok()?;
    let mut bytes = size.to_vec();
    let size = u64::from(u32::from_be_bytes(size));
    (stream.take(size).read_to_end(&mut bytes).ok()? as u64 == size).then_some(bytes)
}

/// Sends a request, and returns the body of its response.
pub fn ask(stream: &mut TcpStream, api: &str, version: i16, body: Value) -> Value {
    stream.write_all(&request(api, version.into(), 7, body)).unwrap();
    let response = Dissector::default().response(&read_frame(stream).unwrap(), api, version).unwrap();
    assert!(!response.is_malformed(), "{response}");
    serde_json::from_str::<Value>(&response.to_json()).unwrap()["body"].take()
}

/// The body of a Metadata response with brokers on `host`, numbered from 1.
pub fn cluster(host: &str, ports: &[u16]) -> Value {
    let brokers = ports.iter().zip(1..).map(|(port, id)| json!({"nodeId": id, "host": host, "port": port}));
    json!({"brokers": Vec::from_iter(brokers), "clusterId": "orchard"})
}
