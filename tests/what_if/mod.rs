//! Tests "What if", on which users rely to decide whether they can take a broker down, and the causes that it names.

mod causes;
mod table;

use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;

fn run(scenario: &str) -> Lab {
    Player::open(&scenario.replace(" · ", "\n")).unwrap_or_else(|error| panic!("{error}")).lab
}
