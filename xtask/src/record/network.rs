//! A virtual network: each host is a network namespace on one bridge, and the links between hosts can be cut.

use std::collections::BTreeSet;
use std::process::Command;

const NET: &str = "10.77.0.";

/// Runs a program and returns its standard output. On failure, the error includes its stderr.
pub(crate) fn run_for_output(program: &str, arguments: &[&str]) -> Result<String, String> {
    let found = Command::new(program).args(arguments).output().map_err(|e| format!("{program}: {e}"))?;
    if found.status.success() {
        Ok(String::from_utf8_lossy(&found.stdout).into_owned())
    } else {
        Err(format!("{program} {}: {}", arguments.join(" "), String::from_utf8_lossy(&found.stderr).trim()))
    }
}

fn ip(arguments: &str) -> Result<String, String> {
    run_for_output("ip", &arguments.split(' ').collect::<Vec<_>>())
}

/// A virtual network that holds the name and IP address of each host. A host's network namespace is named `kn-NAME`.
pub(crate) struct NamespaceNetwork {
    hosts: Vec<(String, String)>,
    /// The directions in which packets are dropped, each as (sender, receiver).
    cuts: BTreeSet<(String, String)>,
    /// The hosts that are cut off from all others, including those that are created later.
    isolated: BTreeSet<String>,
}

impl NamespaceNetwork {
    pub(crate) fn new() -> Result<NamespaceNetwork, String> {
        ip("link add kbr type bridge")?;
        ip(&format!("addr add {NET}254/24 dev kbr"))?;
        ip("link set kbr up")?;
        Ok(NamespaceNetwork { hosts: Vec::new(), cuts: BTreeSet::new(), isolated: BTreeSet::new() })
    }

    /// Returns a host's IP address. Creates the host if it does not exist.
    pub(crate) fn ensure_host(&mut self, name: &str) -> Result<String, String> {
        if let Some((_, address)) = self.hosts.iter().find(|(known, _)| known == name) {
            return Ok(address.clone());
        }
        let number = self.hosts.len() + 1;
        let (space, address) = (format!("kn-{name}"), format!("{NET}{number}"));
        ip(&format!("netns add {space}"))?;
        ip(&format!("link add kv{number} type veth peer name eth0 netns {space}"))?;
        ip(&format!("link set kv{number} master kbr up"))?;
        ip(&format!("-n {space} addr add {address}/24 dev eth0"))?;
        ip(&format!("-n {space} link set eth0 up"))?;
        ip(&format!("-n {space} link set lo up"))?;
        self.hosts.push((name.to_string(), address.clone()));
        for other in self.isolated.clone() {
            self.cut(name, &other, false)?;
            self.cut(&other, name, false)?;
        }
        Ok(address)
    }

    /// Makes a port of a host's `localhost` lead to another address, as Docker does.
    pub(crate) fn publish_port(&self, host: &str, port: i32, target: &str) -> Result<(), String> {
        ip(&format!("netns exec kn-{host} sysctl -w net.ipv4.conf.all.route_localnet=1"))?;
        ip(&format!("netns exec kn-{host} iptables -t nat -A OUTPUT -p tcp -d 127.0.0.1 --dport {port} -j DNAT --to {target}"))?;
        ip(&format!("netns exec kn-{host} iptables -t nat -A POSTROUTING -o eth0 -j MASQUERADE")).map(|_| ())
    }

    /// Limits what an existing host can send and receive to `rate` bytes of TCP payload per second.
    pub(crate) fn limit(&self, name: &str, rate: Option<i64>) -> Result<(), String> {
        let number = self.hosts.iter().position(|(known, _)| known == name).ok_or_else(|| format!("no host {name}"))? + 1;
        // A frame of 1514 bytes carries 1448.
        let discipline = rate.map_or("pfifo".to_owned(), |rate| format!("tbf rate {}bps burst 64kb latency 50ms", rate * 1_514 / 1_448));
        run_for_output("tc", &Vec::from_iter(format!("qdisc replace dev kv{number} root {discipline}").split(' ')))?;
        ip(&format!("netns exec kn-{name} tc qdisc replace dev eth0 root {discipline}")).map(drop)
    }

    /// The address of an existing host.
    pub(crate) fn address(&self, name: &str) -> &str {
        self.hosts.iter().find(|(known, _)| known == name).map_or("", |(_, address)| address)
    }

    /// Drops all packets from `a` to `b`. If `undo` is true, stops dropping them instead.
    pub(crate) fn cut(&mut self, a: &str, b: &str, undo: bool) -> Result<(), String> {
        let from = self.ensure_host(a)?;
        self.ensure_host(b)?;
        let link = (a.to_string(), b.to_string());
        let (is_change, option) = if undo { (self.cuts.remove(&link), "-D") } else { (self.cuts.insert(link), "-A") };
        if is_change {
            ip(&format!("netns exec kn-{b} iptables {option} INPUT -s {from} -j DROP"))?;
        }
        Ok(())
    }

    /// Drops all packets between these hosts and the others.
    pub(crate) fn isolate(&mut self, inside: &[String]) -> Result<(), String> {
        inside.iter().try_for_each(|name| self.ensure_host(name).map(|_| ()))?;
        for (other, _) in self.hosts.clone().iter().filter(|(other, _)| !inside.contains(other)) {
            inside.iter().try_for_each(|name| self.cut(name, other, false).and_then(|()| self.cut(other, name, false)))?;
        }
        self.isolated.extend(inside.iter().cloned());
        Ok(())
    }

    /// Heals all links of these hosts, except those to other isolated hosts.
    pub(crate) fn heal_hosts(&mut self, names: &[String]) -> Result<(), String> {
        self.isolated.retain(|name| !names.contains(name));
        for (a, b) in self.cuts.clone() {
            if (names.contains(&a) || names.contains(&b)) && !self.isolated.contains(&a) && !self.isolated.contains(&b) {
                self.cut(&a, &b, true)?;
            }
        }
        Ok(())
    }

    pub(crate) fn heal(&mut self) -> Result<(), String> {
        self.heal_hosts(&self.hosts.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>())
    }

    /// Closes all connections of a dead process, so that packets delayed by a cut network link don't arrive later.
    pub(crate) fn close_connections(&self, name: &str) -> Result<(), String> {
        ip(&format!("netns exec kn-{name} ss -K -a")).map(|_| ())
    }
}
