//! The program `kafka-playground`.

fn main() -> std::process::ExitCode {
    kafka_playground_cli::main()
}
