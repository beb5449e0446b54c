//! The functions for networks. The interpreter's own need the standard library of a system.

use std::net::IpAddr;

use anyhow::{Result, anyhow, ensure};
use ipnet::IpNet;
use regorus::Value;

use super::Function;

/// The most addresses that `net.cidr_expand` lists.
const MAX_HOST_BITS: u8 = 16;

pub(super) const FUNCTIONS: [Function; 6] = [
    ("net.cidr_is_valid", 1, |arguments| Ok(read_network(&arguments[0]).is_ok().into())),
    ("net.cidr_contains", 2, |arguments| Ok(contains(&arguments[0], &arguments[1])?.into())),
    ("net.cidr_intersects", 2, |arguments| {
        let (one, other) = (read_network(&arguments[0])?, read_network(&arguments[1])?);
        Ok((one.contains(&other) || other.contains(&one)).into())
    }),
    ("net.cidr_contains_matches", 2, |arguments| {
        let mut matches = Vec::new();
        for (outer_key, outer) in list_entries(&arguments[0]) {
            for (inner_key, inner) in list_entries(&arguments[1]) {
                matches.extend(contains(&outer, &inner)?.then(|| Value::from(vec![outer_key.clone(), inner_key])));
            }
        }
        make_set(matches)
    }),
    ("net.cidr_expand", 1, |arguments| {
        let network = read_network(&arguments[0])?;
        let bits = network.max_prefix_len();
        ensure!(bits - network.prefix_len() <= MAX_HOST_BITS, "{network} has more than {} addresses", 1 << MAX_HOST_BITS);
        make_set(network.subnets(bits).into_iter().flatten().map(|host| host.addr().to_string().into()))
    }),
    ("net.cidr_merge", 1, |arguments| {
        let networks: Vec<_> =
            list_entries(&arguments[0]).iter().map(|(_, it)| read_with_usual_mask(it)).collect::<Result<_>>()?;
        make_set(IpNet::aggregate(&networks).iter().map(|network| network.to_string().into()))
    }),
];

fn read_network(value: &Value) -> Result<IpNet> {
    let text = value.as_string()?;
    text.parse::<IpNet>()
        .map(|network| network.trunc())
        .map_err(|_| anyhow!("{text:?} is not a network such as 10.0.0.0/24"))
}

/// As in OPA, a bare IPv4 address stands for the network of its class.
fn read_with_usual_mask(value: &Value) -> Result<IpNet> {
    let Ok(address @ IpAddr::V4(v4)) = value.as_string()?.parse() else { return read_network(value) };
    let bits = match v4.octets()[0] {
        0..128 => 8,
        128..192 => 16,
        _ => 24,
    };
    Ok(IpNet::new(address, bits).map_err(anyhow::Error::msg)?.trunc())
}

fn contains(outer: &Value, inner: &Value) -> Result<bool> {
    let outer = read_network(outer)?;
    Ok(match inner.as_string()?.parse::<IpAddr>() {
        Ok(address) => outer.contains(&address.to_canonical()),
        Err(_) => outer.contains(&read_network(inner)?),
    })
}

/// Returns the keys of a collection with their networks. A network may be the first element of a list.
fn list_entries(collection: &Value) -> Vec<(Value, Value)> {
    let entries: Vec<(Value, &Value)> = match collection {
        Value::Array(list) => list.iter().enumerate().map(|(index, element)| (index.into(), element)).collect(),
        Value::Set(set) => set.iter().map(|element| (element.clone(), element)).collect(),
        Value::Object(object) => object.iter().map(|(key, element)| (key.clone(), element)).collect(),
        single => vec![(single.clone(), single)],
    };
    let unwrap = |element: &Value| element.as_array().ok().and_then(|list| list.first()).unwrap_or(element).clone();
    entries.into_iter().map(|(key, element)| (key, unwrap(element))).collect()
}

fn make_set(elements: impl IntoIterator<Item = Value>) -> Result<Value> {
    let mut set = Value::new_set();
    for element in elements {
        set.as_set_mut()?.insert(element);
    }
    Ok(set)
}
