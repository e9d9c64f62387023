//! The shipped mappings, built in so that an installation needs no other files.

macro_rules! built_in {
    ($($name:literal),*) => { &[$(($name, include_str!(concat!("../../../mappings/", $name, ".toml")))),*] };
}

/// Name and text of every file in `mappings/`.
pub const BUILT_IN: &[(&str, &str)] = built_in!(
    "apisix",
    "cloudevents",
    "fhir-audit-event",
    "kong",
    "kubernetes-audit",
    "nginx",
    "nginx-json",
    "nhs-agreements",
    "nhs-catalogue",
    "nhs-register",
    "nhs-releases",
    "traefik",
    "xroad-opmon"
);
