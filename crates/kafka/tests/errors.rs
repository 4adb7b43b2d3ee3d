//! Tests that error codes are classified like Kafka's own exceptions.

use kafka_sim::errors::ErrorCode;

// These categories decide what the user sees after a failure. The expected codes come from the exception types in Kafka 4.1.1's `Errors`
// class.
#[test]
fn error_categories_match_kafkas_exceptions() {
    let invalid_metadata: Vec<i16> = ErrorCode::ALL.iter().filter(|e| e.is_invalid_metadata()).map(|e| e.code()).collect();
    assert_eq!(invalid_metadata, [3, 5, 6, 9, 13, 56, 72, 74, 80, 83, 84, 100, 103]);
    let retriable: Vec<i16> = ErrorCode::ALL.iter().filter(|e| e.is_retriable() && !e.is_invalid_metadata()).map(|e| e.code()).collect();
    assert_eq!(retriable, [2, 7, 14, 15, 16, 19, 20, 41, 51, 70, 71, 75, 78, 88, 89, 122, 123]);
}

// Command output prints errors by name, and the names are parsed back.
#[test]
fn error_names_round_trip_and_codes_are_sorted() {
    for error in ErrorCode::ALL {
        assert_eq!(ErrorCode::from_name(error.name()), Some(*error));
    }
    assert!(ErrorCode::ALL.is_sorted_by_key(|error| error.code()));
    assert_eq!(ErrorCode::from_name("NO_SUCH_ERROR"), None);
}
