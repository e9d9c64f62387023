#![no_main]

libfuzzer_sys::fuzz_target!(
    init: muniment_fuzz::start::<muniment_fuzz::Texts>(),
    |input: &[u8]| muniment_fuzz::run(input)
);
