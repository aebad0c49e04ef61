//! Server-sent events.

use serde_json::Value;

const MAX_EVENT_BYTES: usize = 64 * 1024 * 1024;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Event {
    pub name: String,
    pub data: String,
}

impl Event {
    /// Returns the data as JSON; null if it is none.
    pub fn body(&self) -> Value {
        serde_json::from_str(&self.data).unwrap_or_default()
    }

    /// Takes lines from the buffer, and returns the event when a blank line completes it. Other blank lines are
    /// heartbeats.
    fn take_complete(&mut self, buffer: &mut Vec<u8>) -> Option<Event> {
        while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = buffer.drain(..=end).collect();
            let line = String::from_utf8_lossy(&line);
            let line = line.trim_end_matches(['\r', '\n']);
            let (field, value) = line.split_once(':').unwrap_or((line, ""));
            let value = value.strip_prefix(' ').unwrap_or(value);
            match field {
                "event" => value.clone_into(&mut self.name),
                "data" if self.data.is_empty() => value.clone_into(&mut self.data),
                "data" => self.data += &format!("\n{value}"),
                "" if line.is_empty() => {
                    let event = std::mem::take(self);
                    if !event.name.is_empty() {
                        return Some(event);
                    }
                }
                _ => {}
            }
        }
        None
    }
}

pub struct Events {
    response: reqwest::Response,
    buffer: Vec<u8>,
    /// Event whose lines are arriving.
    event: Event,
}

impl Events {
    pub(crate) fn new(response: reqwest::Response) -> Self {
        Self { response, buffer: Vec::new(), event: Event::default() }
    }

    /// Returns the next event, or `None` when the stream ends, breaks or sends an endless event.
    pub async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.event.take_complete(&mut self.buffer) {
                return Some(event);
            }
            if self.buffer.len() + self.event.data.len() > MAX_EVENT_BYTES {
                return None;
            }
            let chunk = self.response.chunk().await.ok().flatten()?;
            self.buffer.extend_from_slice(&chunk);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_cut_off_the_stream() {
        let mut buffer =
            b"\n\n: hello\n\nevent: a\ndata: {\"x\":\ndata: 1}\n\n\nevent: b\r\ndata: ''\r\n\r\nevent: c\n".to_vec();
        let mut event = Event::default();
        let first = event.take_complete(&mut buffer).unwrap();
        assert_eq!((first.name.as_str(), first.data.as_str()), ("a", "{\"x\":\n1}"));
        assert_eq!(event.take_complete(&mut buffer).unwrap().name, "b");
        assert_eq!(event.take_complete(&mut buffer), None);
    }
}
