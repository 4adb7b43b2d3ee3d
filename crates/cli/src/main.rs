//! The program `kafka-playground`.

#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    // `eprintln!` panics if standard error is on a full disk. The exit code must still be the documented one for an error.
    std::panic::catch_unwind(kafka_playground_cli::main).unwrap_or(2.into())
}
