//! Tests with the files in `tests/released/`, which released versions of runner have written.

mod events;
mod files;
mod journals;
mod record;
mod records;
mod recoveries;
mod schemas;
mod site;
