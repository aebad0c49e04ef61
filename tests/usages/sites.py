"""The site of most usages: a node without roles, and the packs `old` and `new` of editions 1 and 2."""

from __future__ import annotations

from .content import pack
from .node import Node
from .receivers import receive_mail, receive_webhooks
from .usage import Site


def set_keys(node: Node) -> None:
    node.call("PUT", "keys/region", {"name": "region", "value": "eu"})
    node.call("PUT", "keys/token", {"name": "token", "value": "s3cret-value", "secret": True})


PLAIN = Site("plain", {}, pack("old") | pack("new", 2), (receive_webhooks, receive_mail), (set_keys,))
