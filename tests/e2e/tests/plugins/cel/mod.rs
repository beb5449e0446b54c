//! Tests that CEL means what it means in cel-go and in Kubernetes.

mod generator;
mod like_cel_go;
