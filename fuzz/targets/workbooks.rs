#![no_main]

libfuzzer_sys::fuzz_target!(
    init: muniment_fuzz::start::<muniment_fuzz::Workbooks>(),
    |input: &[u8]| muniment_fuzz::run(input)
);
