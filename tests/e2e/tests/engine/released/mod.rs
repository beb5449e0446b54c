//! Tests with the files in `tests/released/`, which released versions of runner have written.

mod events;
mod files;
mod journals;
mod record;
mod schemas;
mod site;
