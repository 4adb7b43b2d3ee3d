//! Manages one TCP port per broker. A killed broker refuses connections until it has started again, and a paused broker accepts them.

use super::connection;
use super::live::ServerInput;
use super::security::{Security, random_text};
use kafka_playground::kafka::broker::BrokerState;
use kafka_playground::sim::NodeId;
use kafka_playground::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream};
use std::str::FromStr;
use std::sync::mpsc::Sender;
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket};
use tokio::runtime::Handle;
use tokio::task::AbortHandle;
use tokio::time::sleep;

/// The delay before retrying a failed `bind` or `accept`.
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// Windows takes seconds to refuse a connection, whereas a program on this machine accepts one at once.
const PROBE_TIMEOUT: Duration = Duration::from_millis(50);

/// The value of `--advertise`: the address that clients are told, if it differs from the one that the brokers listen on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Advertised {
    /// A name or an IP address, without brackets.
    pub(super) host: String,
    /// The ports of the first brokers. Further brokers have the following ports. If it is empty, the real ports are advertised.
    ports: Vec<u16>,
}

impl FromStr for Advertised {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Advertised, Self::Err> {
        const EXPECTED: &str = "expected HOST, HOST:PORT or HOST:PORT,PORT,…, such as localhost:19092";
        let (host, ports) = text.rsplit_once(':').filter(|_| !text.ends_with(']')).map_or((text, None), |(host, all)| (host, Some(all)));
        let ports: Result<Vec<u16>, _> = ports.iter().flat_map(|ports| ports.split(',')).map(str::parse).collect();
        let is_name = |host: &&str| !host.is_empty() && host.chars().all(|letter| letter.is_ascii_alphanumeric() || ".-_".contains(letter));
        let ipv6 = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).filter(|host| host.parse::<IpAddr>().is_ok());
        let are_distinct = |ports: &Vec<u16>| !ports.contains(&0) && BTreeSet::from_iter(ports).len() == ports.len();
        let host = ipv6.or(Some(host).filter(is_name)).ok_or(EXPECTED)?;
        Ok(Advertised { host: host.to_owned(), ports: ports.ok().filter(are_distinct).ok_or(EXPECTED)? })
    }
}

impl Advertised {
    /// The port of the broker that was the `index`-th to open one.
    fn port(&self, index: usize) -> Option<u16> {
        let listed = index.min(self.ports.len().checked_sub(1)?);
        self.ports[listed].checked_add(u16::try_from(index - listed).ok()?)
    }
}

/// Where the brokers listen, and what clients need to reach them.
#[derive(Clone)]
pub(crate) struct ListenerOptions {
    pub(crate) host: IpAddr,
    /// The first broker's port. The others get the next free ports. If it is 0, the OS picks every port.
    pub(crate) first_port: u16,
    pub(crate) advertised: Option<Advertised>,
    pub(crate) security: Security,
}

impl ListenerOptions {
    /// Makes a token for HTTP requests, unless everybody who can reach the server is meant to use it.
    pub(crate) fn new_token(&self) -> io::Result<Option<String>> {
        (!self.host.is_loopback() || self.security.identifies_clients).then(random_text).transpose()
    }
}

impl Default for ListenerOptions {
    /// Free ports of this machine.
    fn default() -> ListenerOptions {
        ListenerOptions { host: Ipv4Addr::LOCALHOST.into(), first_port: 0, advertised: None, security: Security::default() }
    }
}

pub(super) struct BrokerPorts {
    pub(super) options: ListenerOptions,
    runtime: Handle,
    inputs: Sender<ServerInput>,
    ports: BTreeMap<i32, Port>,
}

struct Port {
    number: u16,
    /// The number that clients are told.
    advertised: u16,
    /// The task that accepts connections. `None` while the broker refuses connections.
    listener: Option<AbortHandle>,
    /// Keeps the OS from giving the port to another program meanwhile, such as the cluster of a parallel test.
    _reservation: Option<TcpSocket>,
}

impl BrokerPorts {
    pub(super) fn new(options: ListenerOptions, runtime: Handle, inputs: Sender<ServerInput>) -> BrokerPorts {
        BrokerPorts { options, runtime, inputs, ports: BTreeMap::new() }
    }

    /// The host and port of a broker, for a client that has reached the server at `reached_at`.
    pub(super) fn endpoint(&self, broker: i32, reached_at: IpAddr) -> Option<(String, u16)> {
        let host = self.options.advertised.as_ref().map_or_else(|| reached_at.to_canonical().to_string(), |of| of.host.clone());
        Some((host, self.ports.get(&broker)?.advertised))
    }

    /// Each broker's id and address.
    pub(super) fn addresses(&self) -> impl Iterator<Item = (i32, String)> {
        self.ports.keys().filter_map(|id| {
            let (host, port) = self.endpoint(*id, connectable_host(self.options.host))?;
            Some((*id, if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }))
        })
    }

    /// The address of the first broker.
    pub(super) fn bootstrap_address(&self) -> String {
        self.addresses().next().map(|(_, address)| address).unwrap_or_default()
    }

    /// The comma-separated addresses of all brokers, for clients that start while some brokers are down.
    pub(super) fn all_addresses(&self) -> String {
        Vec::from_iter(self.addresses().map(|(_, address)| address)).join(",")
    }

    /// Lists each broker id with its address, in the format that the page reads: `1=127.0.0.1:9092,2=127.0.0.1:9093`.
    pub(super) fn addresses_by_broker(&self) -> String {
        Vec::from_iter(self.addresses().map(|(id, address)| format!("{id}={address}"))).join(",")
    }

    /// Opens and closes ports to match which brokers are running in `world`.
    pub(super) fn sync_with(&mut self, world: &World) -> io::Result<()> {
        for (id, broker) in world.brokers.iter() {
            // Kafka opens its port at the end of startup (`SocketServer.enableRequestProcessing`). Until then, its metadata is incomplete.
            let is_starting = world.is_up(NodeId(*id)) && broker.state == BrokerState::Starting;
            let is_open = !world.network.refuses(NodeId(*id)) && !is_starting;
            let profile = world.created.as_ref().map(|cluster| cluster.profile).unwrap_or_default();
            let acceptor = || Acceptor { broker: *id, security: self.options.security.for_profile(profile), inputs: self.inputs.clone() };
            match self.ports.get_mut(id) {
                Some(port) if port.listener.is_some() == is_open => {}
                Some(port) if is_open => {
                    let address = SocketAddr::new(self.options.host, port.number);
                    port.listener = Some(self.runtime.spawn(acceptor().reopen(address)).abort_handle());
                }
                Some(port) => port.listener.take().iter().for_each(AbortHandle::abort),
                None => {
                    let (listener, _reservation) = self.bind()?;
                    let number = listener.local_addr()?.port();
                    let listener = Some(self.runtime.spawn(acceptor().accept(listener)).abort_handle());
                    let advertised = self.options.advertised.as_ref().and_then(|of| of.port(self.ports.len())).unwrap_or(number);
                    self.ports.insert(*id, Port { number, advertised, listener, _reservation });
                }
            }
        }
        Ok(())
    }

    /// Binds a port for a new broker.
    fn bind(&self) -> io::Result<(TcpListener, Option<TcpSocket>)> {
        let ListenerOptions { host, first_port, .. } = self.options;
        let bind = |number| -> io::Result<_> {
            let address = SocketAddr::new(host, number);
            ensure_unused(address)?;
            // Other systems don't let a listener share the port with such a socket.
            let reservation = cfg!(target_os = "linux").then(|| reserve(address)).transpose()?;
            let address = reservation.as_ref().map_or(Ok(address), TcpSocket::local_addr)?;
            Ok((self.runtime.block_on(TcpListener::bind(address))?, reservation))
        };
        match self.ports.values().map(|port| port.number).max() {
            Some(last) if first_port != 0 => (last..u16::MAX).map(|last| bind(last + 1)).find(Result::is_ok).unwrap_or_else(|| bind(0)),
            _ => bind(first_port).map_err(|error| io::Error::new(error.kind(), format!("port {first_port}: {error}"))),
        }
    }
}

/// Fails if another program serves this port. Only Linux refuses to bind 127.0.0.1 beside a listener on all addresses. Elsewhere, the
/// clients of a killed broker would reach that program, which may be a real broker.
pub(super) fn ensure_unused(address: SocketAddr) -> io::Result<()> {
    if cfg!(target_os = "linux") || address.port() == 0 { Ok(()) } else { ensure_no_answer(address) }
}

fn ensure_no_answer(address: SocketAddr) -> io::Result<()> {
    match TcpStream::connect_timeout(&SocketAddr::new(connectable_host(address.ip()), address.port()), PROBE_TIMEOUT) {
        Ok(_) => Err(io::ErrorKind::AddrInUse.into()),
        Err(_) => Ok(()),
    }
}

/// Binds a socket that never listens, so connections to its port are refused unless a listener shares it.
fn reserve(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// Returns the address that local programs can connect to: a wildcard IP address is replaced with localhost.
pub(super) fn connectable_host(host: IpAddr) -> IpAddr {
    if host.is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { host }
}

/// Accepts the connections of one broker.
struct Acceptor {
    broker: i32,
    security: Security,
    inputs: Sender<ServerInput>,
}

impl Acceptor {
    /// Binds a restarted broker's port again, retrying until that succeeds, and accepts connections.
    async fn reopen(self, address: SocketAddr) {
        loop {
            match TcpListener::bind(address).await {
                Ok(listener) => return self.accept(listener).await,
                Err(error) => eprintln!("{address}: {error}"),
            }
            sleep(RETRY_BACKOFF).await;
        }
    }

    async fn accept(self, listener: TcpListener) {
        let Acceptor { broker, security, inputs } = self;
        loop {
            match listener.accept().await {
                Ok((socket, _)) => _ = tokio::spawn(connection::serve(socket, broker, security.clone(), inputs.clone())),
                // The cause may be too many open connections. Existing connections are unaffected, so retry later.
                Err(error) => {
                    eprintln!("broker {broker} can't accept a connection: {error}");
                    sleep(RETRY_BACKOFF).await;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_on_which_a_program_answers_is_in_use() -> io::Result<()> {
        // Why: on macOS, the server started on top of a real broker.
        let socket = reserve((Ipv4Addr::LOCALHOST, 0).into())?;
        let address = socket.local_addr()?;
        ensure_no_answer(address)?;
        let runtime = tokio::runtime::Runtime::new()?;
        let _listener = runtime.block_on(async { socket.listen(1) })?;
        assert_eq!(ensure_no_answer(address).map_err(|error| error.kind()), Err(io::ErrorKind::AddrInUse));
        Ok(())
    }
}
