//! The headers of a request or a response.

#![allow(unreachable_pub, reason = "the generated bindings re-export the resources, so they have to be `pub`")]

use http::{HeaderName, HeaderValue};
use wasmtime::Result;
use wasmtime::component::Resource;

use super::bindings::wasi::http::types::{HeaderError, HostFields};
use crate::state::Ctx;
use runner_config::capabilities::Header;

/// How many bytes a header counts for besides its name and value. An empty header takes memory, too.
const HEADER_OVERHEAD_BYTES: usize = 48;

/// A list of headers.
#[derive(Default)]
pub struct Fields {
    pub(super) headers: Vec<Header>,
    is_immutable: bool,
}

impl Ctx {
    /// Hands the guest a copy of the headers of a request or a response.
    pub(super) fn push_immutable_fields(&mut self, headers: Vec<Header>) -> Result<Resource<Fields>> {
        self.push_fields(Fields { headers, is_immutable: true })
    }

    fn push_fields(&mut self, fields: Fields) -> Result<Resource<Fields>> {
        self.meter.take(count_bytes(&fields.headers))?;
        Ok(self.table.push(fields)?)
    }

    /// Removes the headers that `removed` names, and appends `added`.
    fn edit_fields(
        &mut self,
        fields: &Resource<Fields>,
        removed: Option<&str>,
        added: Vec<(String, Vec<u8>)>,
    ) -> Result<Result<(), HeaderError>> {
        let fields = self.table.get_mut(fields)?;
        if fields.is_immutable {
            return Ok(Err(HeaderError::Immutable));
        }
        let Some(added) = parse_headers(added) else { return Ok(Err(HeaderError::InvalidSyntax)) };
        self.meter.take(count_bytes(&added))?;
        if let Some(name) = removed {
            fields.headers.retain(|header| !header.name.eq_ignore_ascii_case(name));
        }
        fields.headers.extend(added);
        Ok(Ok(()))
    }
}

impl HostFields for Ctx {
    fn new(&mut self) -> Result<Resource<Fields>> {
        self.push_fields(Fields::default())
    }

    fn from_list(&mut self, entries: Vec<(String, Vec<u8>)>) -> Result<Result<Resource<Fields>, HeaderError>> {
        let Some(headers) = parse_headers(entries) else { return Ok(Err(HeaderError::InvalidSyntax)) };
        self.push_fields(Fields { headers, is_immutable: false }).map(Ok)
    }

    fn get(&mut self, fields: Resource<Fields>, name: String) -> Result<Vec<Vec<u8>>> {
        let headers = &self.table.get(&fields)?.headers;
        let named = headers.iter().filter(|header| header.name.eq_ignore_ascii_case(&name));
        Ok(named.map(|header| header.value.clone().into_bytes()).collect())
    }

    fn has(&mut self, fields: Resource<Fields>, name: String) -> Result<bool> {
        Ok(self.table.get(&fields)?.headers.iter().any(|header| header.name.eq_ignore_ascii_case(&name)))
    }

    fn set(&mut self, fields: Resource<Fields>, name: String, values: Vec<Vec<u8>>) -> Result<Result<(), HeaderError>> {
        // The name is copied for each value, so the copies are counted before they are made.
        self.meter.take(name.len().saturating_mul(values.len().saturating_sub(1)))?;
        let added = values.into_iter().map(|value| (name.clone(), value)).collect();
        self.edit_fields(&fields, Some(&name), added)
    }

    fn delete(&mut self, fields: Resource<Fields>, name: String) -> Result<Result<(), HeaderError>> {
        self.edit_fields(&fields, Some(&name), Vec::new())
    }

    fn append(&mut self, fields: Resource<Fields>, name: String, value: Vec<u8>) -> Result<Result<(), HeaderError>> {
        self.edit_fields(&fields, None, vec![(name, value)])
    }

    fn entries(&mut self, fields: Resource<Fields>) -> Result<Vec<(String, Vec<u8>)>> {
        let headers = &self.table.get(&fields)?.headers;
        Ok(headers.iter().map(|header| (header.name.clone(), header.value.clone().into_bytes())).collect())
    }

    fn clone(&mut self, fields: Resource<Fields>) -> Result<Resource<Fields>> {
        let headers = self.table.get(&fields)?.headers.clone();
        self.push_fields(Fields { headers, is_immutable: false })
    }

    fn drop(&mut self, fields: Resource<Fields>) -> Result<()> {
        self.table.delete(fields)?;
        Ok(())
    }
}

/// Returns `None` if a name or a value is not valid. A value must be text, as in `runner:plugin/http`.
fn parse_headers(entries: Vec<(String, Vec<u8>)>) -> Option<Vec<Header>> {
    let mut headers = Vec::new();
    for (name, value) in entries {
        HeaderName::from_bytes(name.as_bytes()).ok()?;
        HeaderValue::from_bytes(&value).ok()?;
        headers.push(Header { name, value: String::from_utf8(value).ok()? });
    }
    Some(headers)
}

fn count_bytes(headers: &[Header]) -> usize {
    headers.iter().map(|header| header.name.len() + header.value.len() + HEADER_OVERHEAD_BYTES).sum()
}
