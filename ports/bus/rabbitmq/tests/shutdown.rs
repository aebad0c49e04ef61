//! A program ends while the bus is connecting, as a node does that fails to start.

use std::io::Read;
use std::net::TcpListener;
use std::sync::mpsc;
use std::time::Duration;

use bus_rabbitmq::{RabbitBus, RabbitOptions};
use test_support::TEST_TIMEOUT;

#[test]
fn runtime_that_ends_during_a_dial_causes_no_panic() {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let (report, panics) = mpsc::channel();
    let usual_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if std::thread::current().name().is_some_and(|name| name.starts_with("lapin")) {
            let _ = report.send(panic.to_string());
        }
        usual_hook(panic);
    }));
    // The TLS handshake is part of the dial, and this listener never answers it.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut options = RabbitOptions::new(vec![format!("amqps://{}/%2f", silent.local_addr().unwrap())], "test", "n1");
    options.connect_timeout = Duration::from_secs(2);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _bus = runtime.block_on(async { RabbitBus::open(options).unwrap() });
    let (mut dial, _) = silent.accept().unwrap();
    dial.set_read_timeout(Some(TEST_TIMEOUT)).unwrap();
    dial.read_exact(&mut [0]).unwrap();

    drop(runtime);
    // The socket closes once the dial has ended, in whichever way.
    dial.read_to_end(&mut Vec::new()).unwrap();
    assert_eq!(panics.try_recv().ok(), None);
}
