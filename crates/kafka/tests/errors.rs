//! Error codes are judged as by Kafka's own exceptions.

use kafka_sim::errors::ErrorCode;

// These families decide what a person sees after a failure. The numbers are those that Kafka 4.1.1's own Errors class gives for each
// exception type.
#[test]
fn families_are_those_of_kafkas_exceptions() {
    let invalid_metadata: Vec<i16> = ErrorCode::ALL.iter().filter(|e| e.is_invalid_metadata()).map(|e| e.code()).collect();
    assert_eq!(invalid_metadata, [3, 5, 6, 9, 13, 56, 72, 74, 80, 83, 84, 100, 103]);
    let retriable: Vec<i16> = ErrorCode::ALL.iter().filter(|e| e.is_retriable() && !e.is_invalid_metadata()).map(|e| e.code()).collect();
    assert_eq!(retriable, [2, 7, 14, 15, 16, 19, 20, 41, 51, 70, 71, 75, 78, 88, 89, 122, 123]);
}

// Answers print names and read them back.
#[test]
fn a_name_and_a_number_are_one_error() {
    for error in ErrorCode::ALL {
        assert_eq!(ErrorCode::from_name(error.name()), Some(*error));
    }
    assert!(ErrorCode::ALL.is_sorted_by_key(|error| error.code()));
    assert_eq!(ErrorCode::from_name("NO_SUCH_ERROR"), None);
}
