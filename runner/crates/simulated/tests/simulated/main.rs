//! The whole pipeline on the simulated cluster: whatever fails, and whenever it fails, a run ends promoted or undone.

mod backups;
mod exhaustive;
mod joins;
mod judge;
mod late_adds;
mod one_address;
mod ownership;
mod pairs;
mod patience;
mod policies;
mod proof;
mod queue;
mod random;
mod removal;
mod replace;
mod rude;
mod rude_promotions;
mod rude_removals;
mod seeded;
mod silent;
mod standby;
mod suspended;
mod unwell;
mod watch;
mod watch_nodes;
mod ways_on;
