//! Manages one TCP port per broker. The port is open while the broker's process exists, so a killed broker refuses connections and a paused
//! broker accepts them.

use super::connection;
use super::live::ServerInput;
use kafka_playground::sim::NodeId;
use kafka_playground::world::World;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::mpsc::Sender;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::task::AbortHandle;
use tokio::time::sleep;

/// The delay before retrying a failed `bind` or `accept`.
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

pub(super) struct BrokerPorts {
    host: IpAddr,
    first: u16,
    runtime: Handle,
    inputs: Sender<ServerInput>,
    ports: BTreeMap<i32, Port>,
}

struct Port {
    number: u16,
    /// The task that accepts connections. `None` while the broker refuses connections.
    listener: Option<AbortHandle>,
}

impl BrokerPorts {
    /// Creates the port table. The first broker gets the port `first`, and the others get the next free ports. If `first` is 0, the OS
    /// picks every port.
    pub(super) fn new(host: IpAddr, first: u16, runtime: Handle, inputs: Sender<ServerInput>) -> BrokerPorts {
        BrokerPorts { host, first, runtime, inputs, ports: BTreeMap::new() }
    }

    /// Returns a broker's port number.
    pub(super) fn port_of(&self, broker: i32) -> Option<u16> {
        self.ports.get(&broker).map(|port| port.number)
    }

    /// The address of the first broker.
    pub(super) fn bootstrap_address(&self) -> String {
        self.ports.values().next().map_or(String::new(), |port| connectable_address(SocketAddr::new(self.host, port.number)).to_string())
    }

    /// The comma-separated addresses of all brokers, for clients that start while some brokers are down.
    pub(super) fn all_addresses(&self) -> String {
        let address = |port: &Port| connectable_address(SocketAddr::new(self.host, port.number)).to_string();
        self.ports.values().map(address).collect::<Vec<_>>().join(",")
    }

    /// Lists each broker id with its address, in the format that the page reads: `1=127.0.0.1:9092,2=127.0.0.1:9093`.
    pub(super) fn addresses_by_broker(&self) -> String {
        let broker = |(id, port): (&i32, &Port)| format!("{id}={}", connectable_address(SocketAddr::new(self.host, port.number)));
        self.ports.iter().map(broker).collect::<Vec<_>>().join(",")
    }

    /// Opens and closes ports to match which brokers are running in `world`.
    pub(super) fn sync_with(&mut self, world: &World) -> io::Result<()> {
        for id in world.brokers.keys() {
            let is_open = !world.network.refuses(NodeId(*id));
            match self.ports.get_mut(id) {
                Some(port) if port.listener.is_some() == is_open => {}
                Some(port) if is_open => {
                    let address = SocketAddr::new(self.host, port.number);
                    port.listener = Some(self.runtime.spawn(reopen(address, *id, self.inputs.clone())).abort_handle());
                }
                Some(port) => port.listener.take().iter().for_each(AbortHandle::abort),
                None => {
                    let listener = self.bind()?;
                    let number = listener.local_addr()?.port();
                    let listener = Some(self.runtime.spawn(accept(listener, *id, self.inputs.clone())).abort_handle());
                    self.ports.insert(*id, Port { number, listener });
                }
            }
        }
        Ok(())
    }

    /// Binds a port for a new broker.
    fn bind(&self) -> io::Result<TcpListener> {
        let bind = |number| self.runtime.block_on(TcpListener::bind((self.host, number)));
        match self.ports.values().map(|port| port.number).max() {
            Some(last) if self.first != 0 => (last..u16::MAX).map(|last| bind(last + 1)).find(Result::is_ok).unwrap_or_else(|| bind(0)),
            _ => bind(self.first).map_err(|error| io::Error::new(error.kind(), format!("port {}: {error}", self.first))),
        }
    }
}

/// Returns the address that local programs can connect to: a wildcard IP address is replaced with localhost.
pub(super) fn connectable_address(address: SocketAddr) -> SocketAddr {
    let host = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { address.ip() };
    SocketAddr::new(host, address.port())
}

/// Binds a restarted broker's port again, retrying until that succeeds, and accepts connections.
async fn reopen(address: SocketAddr, broker: i32, inputs: Sender<ServerInput>) {
    loop {
        match TcpListener::bind(address).await {
            Ok(listener) => return accept(listener, broker, inputs).await,
            Err(error) => eprintln!("{address}: {error}"),
        }
        sleep(RETRY_BACKOFF).await;
    }
}

async fn accept(listener: TcpListener, broker: i32, inputs: Sender<ServerInput>) {
    loop {
        match listener.accept().await {
            Ok((socket, _)) => _ = tokio::spawn(connection::serve(socket, broker, inputs.clone())),
            // The cause may be too many open connections. Existing connections are unaffected, so retry later.
            Err(error) => {
                eprintln!("broker {broker} can't accept a connection: {error}");
                sleep(RETRY_BACKOFF).await;
            }
        }
    }
}
