//! Recognition of messages to the bot, for services that deliver all messages of a channel.

/// The two ways to address the bot in a channel.
#[derive(Debug)]
pub struct Addressing {
    /// Text that mentions the bot, in the service's markup.
    pub mention: String,
    /// Beginning of commands that need no mention.
    pub prefix: String,
}

impl Addressing {
    /// Returns the text of a message, and `true` if it addresses the bot. `decode` removes the service's markup.
    ///
    /// A mention at the beginning or the end addresses the bot and is removed. One in the middle is more likely part
    /// of a sentence about the bot, which must not run, so the text is empty then.
    pub fn read(&self, marked: &str, is_private: bool, decode: impl Fn(&str) -> String) -> (String, bool) {
        let marked = marked.trim();
        let mentions = self.find_mentions(marked);
        if mentions.first() == Some(&0) {
            let command = marked[self.mention.len()..].trim_start_matches([':', ',']);
            return (decode(command.trim_start()), true);
        }
        let text = decode(marked);
        let has_prefix = !self.prefix.is_empty() && text.starts_with(&self.prefix);
        match mentions.last() {
            // In a message that is a command already, the mention is an argument.
            Some(_) if is_private || has_prefix => (text, is_private),
            Some(&at) if at + self.mention.len() == marked.len() => {
                (decode(marked[..at].trim_end().trim_end_matches(',')), true)
            }
            Some(_) => (String::new(), true),
            None => (text, is_private),
        }
    }

    /// Returns the offsets of the bot's mentions. A longer name or an email address that contains one doesn't count.
    fn find_mentions(&self, marked: &str) -> Vec<usize> {
        let (text, mention) = (marked.to_ascii_lowercase(), self.mention.to_ascii_lowercase());
        let is_whole = |at: &usize| {
            let after = text[at + mention.len()..].trim_start_matches('.');
            !text[..*at].ends_with(char::is_alphanumeric)
                && !after.starts_with(|c: char| c.is_alphanumeric() || matches!(c, '-' | '_'))
        };
        let is_delimited = mention.ends_with('>');
        text.match_indices(&mention).map(|(at, _)| at).filter(|at| is_delimited || is_whole(at)).collect()
    }
}
