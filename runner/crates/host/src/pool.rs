//! The pool that calls take their memories, tables and stacks from. Its parts are kept from one call to the next, so
//! that a call need not ask the system for them: a short call then takes half the time.

use wasmtime::{InstanceAllocationStrategy, PoolingAllocationConfig};

use super::limits::TABLE_ELEMENTS;

/// The most that one component may have to use the pool. All of this repository's guests fit; those in JavaScript have
/// the most memories, three. What does not fit runs without the pool, and more slowly.
const MEMORIES: u32 = 4;
const TABLES: u32 = 8;
const CORE_INSTANCES: u32 = 64;

/// How many calls of the whole process the pool has room for. A plugin can be asked about a sample, receive events, and check its
/// settings at the same time, and a policy may have 250 plugins. Further calls wait for room.
pub(super) const CALLS: u32 = if cfg!(test) { 64 } else { 1000 };

/// The numbers of parts are such that a call that has room finds them all.
pub(super) fn create() -> InstanceAllocationStrategy {
    let mut pool = PoolingAllocationConfig::new();
    pool.total_component_instances(CALLS).total_stacks(CALLS);
    pool.total_core_instances(CALLS * CORE_INSTANCES).max_core_instances_per_component(CORE_INSTANCES);
    pool.total_memories(CALLS * MEMORIES).max_memories_per_component(MEMORIES).max_memories_per_module(MEMORIES);
    pool.total_tables(CALLS * TABLES).max_tables_per_component(TABLES).max_tables_per_module(TABLES);
    pool.table_elements(TABLE_ELEMENTS).table_keep_resident(4 << 10);
    // `pagemap_scan` would save a call another third of its time. But it resets only pages that are present, and one that the
    // kernel has swapped out or is moving would keep what this call wrote (`reset_with_pagemap`, wasmtime 48).
    pool.into()
}
