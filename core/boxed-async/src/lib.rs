//! Async methods for trait objects, with signatures that compile quickly.
//!
//! The crate `async-trait` gives each reference a lifetime of its own, and relates these in a `where` clause. Under such a
//! clause the compiler doesn't share its proofs that types are `Send`, so each method proves this anew for everything that
//! it awaits. Here the references and the future have one lifetime, which needs no clause.

use proc_macro::TokenStream;
use quote::{ToTokens, quote};
use syn::visit_mut::VisitMut;
use syn::{Attribute, Block, FnArg, ImplItem, Item, Lifetime, Pat, ReturnType, Signature, TraitItem, parse_quote};

/// Makes each `async fn` of a trait, or of its implementation, return a boxed future that is `Send`.
///
/// The future owns the named arguments. Type parameters of a method must be `'static`, and its result can't borrow.
#[proc_macro_attribute]
pub fn async_trait(options: TokenStream, item: TokenStream) -> TokenStream {
    syn::parse_macro_input!(options as syn::parse::Nothing);
    let mut item = syn::parse_macro_input!(item as Item);
    match &mut item {
        Item::Trait(definition) => {
            for member in &mut definition.items {
                if let TraitItem::Fn(method) = member {
                    box_future(&mut method.attrs, &mut method.sig, method.default.as_mut());
                }
            }
        }
        Item::Impl(implementation) => {
            for member in &mut implementation.items {
                if let ImplItem::Fn(method) = member {
                    box_future(&mut method.attrs, &mut method.sig, Some(&mut method.block));
                }
            }
        }
        other => return syn::Error::new_spanned(other, "expected a trait or an `impl`").into_compile_error().into(),
    }
    item.into_token_stream().into()
}

fn box_future(attributes: &mut Vec<Attribute>, signature: &mut Signature, body: Option<&mut Block>) {
    if signature.asyncness.take().is_none() {
        return;
    }
    let output = match &signature.output {
        ReturnType::Default => quote!(()),
        ReturnType::Type(_, output) => output.to_token_stream(),
    };
    attributes.push(parse_quote! {
        #[allow(clippy::type_complexity, clippy::needless_lifetimes, clippy::diverging_sub_expression)]
    });
    signature.generics.params.insert(0, parse_quote!('future));
    signature.output = parse_quote! {
        -> ::core::pin::Pin<::std::boxed::Box<dyn ::core::future::Future<Output = #output> + Send + 'future>>
    };
    // An async block would capture only the fields that it uses, and the others would be dropped before it runs.
    let mut captures = Vec::new();
    for argument in &mut signature.inputs {
        match argument {
            FnArg::Receiver(receiver) => {
                if let syn::ReceiverKind::Reference(_, lifetime, _) = &mut receiver.kind {
                    lifetime.get_or_insert_with(|| parse_quote!('future));
                }
                let name = &receiver.self_token;
                captures.push(quote!(let _ = &#name;));
            }
            FnArg::Typed(typed) => {
                NameLifetimes.visit_type_mut(&mut typed.ty);
                if let Pat::Ident(binding) = &mut *typed.pat {
                    let mutability = binding.mutability.take();
                    let name = &binding.ident;
                    captures.push(quote!(let #mutability #name = #name;));
                }
            }
        }
    }
    let Some(body) = body else { return };
    let statements = &body.stmts;
    // The first `return` fixes the block's type, so that the body's own results are coerced to it.
    let boxed: Block = parse_quote!({
        ::std::boxed::Box::pin(async move {
            if let Some(output) = None::<#output> {
                return output;
            }
            #(#captures)*
            let output: #output = { #(#statements)* };
            #[allow(unreachable_code)]
            output
        })
    });
    body.stmts = boxed.stmts;
}

/// Gives the future's lifetime to the outermost elided lifetimes of a type.
struct NameLifetimes;

impl VisitMut for NameLifetimes {
    /// The target of a reference outlives it anyway, and keeps its own lifetimes, which may be invariant.
    fn visit_type_reference_mut(&mut self, reference: &mut syn::TypeReference) {
        self.visit_lifetime_mut(reference.lifetime.get_or_insert_with(|| parse_quote!('future)));
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            *lifetime = parse_quote!('future);
        }
    }

    // The lifetimes in `Fn(&T)` and `fn(&T)` belong to each call.
    fn visit_parenthesized_generic_arguments_mut(&mut self, _: &mut syn::ParenthesizedGenericArguments) {}

    fn visit_type_fn_ptr_mut(&mut self, _: &mut syn::TypeFnPtr) {}
}
