//! Keeps the commands of each client of a twin in order, when one of them takes longer than in the original run.

use super::Lab;
use crate::cluster::apply::CommandId;
use crate::language::command::{Command, NodeName};
use crate::sim::SortedMap;
use crate::world::World;
use std::collections::VecDeque;
use std::rc::Rc;

/// The latest command of a client that blocks its application, such as `commit` or `close`.
#[derive(Clone, Debug)]
struct BlockingCommand {
    in_original: CommandId,
    in_twin: CommandId,
    /// The indexes of the original run's commands that wait for it.
    held: VecDeque<usize>,
}

impl BlockingCommand {
    /// A call of a client that was killed never returns.
    fn blocks(&self, client: &str, twin: &World) -> bool {
        twin.is_pending(self.in_twin) && twin.client(client).is_some_and(|node| twin.is_up(node))
    }
}

/// The latest blocking command of each client, by the client's name.
#[derive(Clone, Debug, Default)]
pub(super) struct BusyClients(SortedMap<Rc<str>, BlockingCommand>);

impl BusyClients {
    /// Notes that the twin has applied `command`.
    pub(super) fn on_applied(&mut self, in_original: CommandId, in_twin: CommandId, command: &Command) {
        let blocks = matches!(
            command,
            Command::Producer { .. }
                | Command::Begin { .. }
                | Command::Offsets { .. }
                | Command::Commit { .. }
                | Command::Abort { .. }
                | Command::Close { .. }
                | Command::Start { .. }
        );
        if let Some(client) = client_of(command).filter(|_| blocks) {
            let held = self.0.remove(&client).map(|earlier| earlier.held).unwrap_or_default();
            self.0.insert(client, BlockingCommand { in_original, in_twin, held });
        }
    }

    /// Holds back the command of `run` at `index` if its client is busy in the `twin`, and was not in `run`. Returns whether it does.
    pub(super) fn hold(&mut self, run: &Lab, index: usize, twin: &World) -> bool {
        let client = run.commands().get(index).and_then(|recorded| client_of(&recorded.command));
        let Some((blocking, client)) = client.and_then(|client| Some((self.0.get_mut(&client)?, client))) else { return false };
        let was_ready = || run.world_before(index).is_some_and(|original| !original.is_pending(blocking.in_original));
        let must_wait = !blocking.held.is_empty() || (blocking.blocks(&client, twin) && was_ready());
        blocking.held.extend(must_wait.then_some(index));
        must_wait
    }

    /// Takes the index of a held command whose client is ready for it.
    pub(super) fn take_ready(&mut self, twin: &World) -> Option<usize> {
        let (_, ready) = self.0.iter_mut().find(|(client, blocking)| !blocking.held.is_empty() && !blocking.blocks(client, twin))?;
        ready.held.pop_front()
    }
}

/// The client that a command is for. A fault has no such client, and so keeps its time.
fn client_of(command: &Command) -> Option<Rc<str>> {
    match command {
        Command::Producer { producer: client, .. }
        | Command::Produce { producer: client, .. }
        | Command::Send { producer: client, .. }
        | Command::Rate { producer: client, .. }
        | Command::RateOff { producer: client }
        | Command::Begin { producer: client }
        | Command::Offsets { producer: client, .. }
        | Command::Commit { client }
        | Command::Abort { producer: client }
        | Command::Consumer { consumer: client, .. }
        | Command::Share { consumer: client, .. }
        | Command::Subscribe { consumer: client, .. }
        | Command::Seek { consumer: client, .. }
        | Command::Poll { consumer: client, .. }
        | Command::Close { client }
        | Command::Start { node: NodeName::Client(client), .. } => Some(client.clone()),
        _ => None,
    }
}
