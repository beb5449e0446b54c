//! Tests of whole joins on several hosts: a kubelet runs the static pods, and runner finds etcd through the Kubernetes
//! API and shows the join there as Events and progress, with no more rights than the manifest grants. The
//! hosts use IPv4, IPv6 or both. kubeadm's part before and after the join is tested too.

mod faults;
mod growth;
mod kubeadm;
mod outages;
mod reset;
mod site;
