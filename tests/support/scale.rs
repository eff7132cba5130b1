//! The size of repeated tests, as in scale.mjs.

pub fn scaled<T>(reduced: T, full: T) -> T {
    let is_full = std::env::var("TEST_SCALE").is_ok_and(|scale| scale == "full");
    if is_full { full } else { reduced }
}
