//! Reads commands from standard input, and notices when the program that has started the server is gone.

use super::live::ServerInput;
use std::sync::mpsc::Sender;
use std::{io, thread};

/// Forwards each line of standard input. With `ends_with_parent`, also shuts the server down when its parent has ended.
pub(super) fn start(inputs: Sender<ServerInput>, ends_with_parent: bool) {
    // A pipe is closed when the parent ends, on every system and even before this thread has started.
    let ends_with_input = ends_with_parent && !is_input_a_device();
    #[cfg(unix)]
    if ends_with_parent {
        watch_parent(inputs.clone());
    }
    thread::spawn(move || {
        _ = io::stdin().lines().map_while(Result::ok).try_for_each(|line| inputs.send(ServerInput::Line(line)));
        if ends_with_input {
            _ = inputs.send(ServerInput::Shutdown);
        }
    });
}

/// Whether standard input is a terminal or `/dev/null`, which a shell gives to a background job. Its end says nothing about the parent.
#[cfg(unix)]
fn is_input_a_device() -> bool {
    use std::os::{fd::AsFd, unix::fs::FileTypeExt};
    let metadata = io::stdin().as_fd().try_clone_to_owned().and_then(|input| std::fs::File::from(input).metadata());
    metadata.is_ok_and(|metadata| metadata.file_type().is_char_device())
}

#[cfg(not(unix))]
fn is_input_a_device() -> bool {
    false
}

/// A process gets another parent when its own has ended. The pipe is not enough, because the parent's forks keep it open.
#[cfg(unix)]
fn watch_parent(inputs: Sender<ServerInput>) {
    use std::os::unix::process::parent_id;
    let parent = parent_id();
    thread::spawn(move || {
        while parent_id() == parent {
            thread::sleep(std::time::Duration::from_millis(200));
        }
        _ = inputs.send(ServerInput::Shutdown);
    });
}
