//! StackStorm's filters, and Jinja2's own where MiniJinja's differ or are missing.

mod builtin;
mod data;
mod formatting;
mod globals;
mod layout;
mod links;
mod lists;
mod methods;
mod pprint;
mod regexes;
mod selection;
mod text;
mod versions;

use minijinja::Environment;

pub(crate) use data::to_complex;
pub(crate) use lists::register_ordering;
pub(crate) use methods::call_method;
pub(crate) use text::MAGIC_NONE;

/// Adds the filters of modules under the names of their functions.
macro_rules! add_filters {
    ($env:ident, $($module:ident: $($filter:ident)*;)*) => {
        $($($env.add_filter(stringify!($filter), $module::$filter);)*)*
    };
}

/// Registers all filters, tests and global functions.
pub(crate) fn register(env: &mut Environment<'_>) {
    add_filters! { env,
        builtin: int float round filesizeformat replace trim default escape urlencode;
        data: to_json_string from_json_string to_yaml_string from_yaml_string to_complex;
        data: json_escape tojson jsonpath_query;
        formatting: percent_format format attr xmlattr;
        layout: center indent truncate wordwrap;
        links: urlize;
        lists: groupby map join;
        pprint: pprint;
        regexes: regex_match regex_search regex_replace regex_substring;
        selection: selectattr rejectattr;
        text: use_none basename dirname host_name shell_quote shell_words to_human_time_from_seconds decrypt_kv;
    }
    builtin::register(env);
    data::register(env);
    globals::register(env);
    lists::register(env);
    selection::register(env);
    versions::register(env);
}
