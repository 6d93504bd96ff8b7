//! Timestamps as dates, in UTC.

/// Milliseconds since 1970 as a date and time in UTC, if they are within the years -9999 to 9999.
pub fn timestamp(milliseconds: i64) -> Option<String> {
    let time = jiff::Timestamp::from_millisecond(milliseconds).ok()?;
    Some(time.strftime("%Y-%m-%dT%H:%M:%S.%3fZ").to_string())
}

/// Nanoseconds since 1970 as a date and time in UTC.
pub fn nanoseconds(nanoseconds: i64) -> Option<String> {
    let time = jiff::Timestamp::from_nanosecond(nanoseconds.into()).ok()?;
    Some(time.strftime("%Y-%m-%dT%H:%M:%S.%9fZ").to_string())
}
