"""Calls that mypy accepts, with the results that a node gives."""

import asyncio
import sys
from typing import List
from unittest import mock

import tidelock
from of_testdata_awkward import (
    AsyncAwkwardClient, AwkwardClient, Json, Nested, Numbered, ShopMap_, Tree,
)

a = AwkwardClient(tidelock.Client(sys.argv[1]))
first = ["k", 1, "f", True, "i", ""]
assert a.put(key="k", self_=1, from_="f", wait=True, idempotency_key="i", wait_=1) == first
assert a.put("k", 1, "f", True, "i", idempotency_key_="py") == first
try:
    a.put("other", 1, None, True, idempotency_key_="py")
    sys.exit("the idempotency key was not sent")
except tidelock.Refused as error:
    assert error.code == "key_reused"
assert a.get_user(user_id_=1, user_id="b") == "snake 1b" and a.get_user_() == "camel"
assert [a.init(), a.follow_put(), a.query_put()] == ["__init__", "follow_put", "query_put"]
assert a.int_(int_=3, str_=["s"]) == 3
assert a.import_("a", 2, "b", True) == ["a", 2, "b", True]
a.constructor(1, 2)
json: Json = {"a": [1, {"b": "c"}]}
assert a.class_(json, this='a "quoted" */ \\n') == json

tree: Tree = {"value": 1, "children": [{"value": 2, "children": []}]}
table: ShopMap_ = {"from": "f", "content-type": "t", "__secret": 1, "str": "s", "private": True}
answer = a.client_(tree, table, counts={"a": 1}, list=["a"])
assert answer["ok"] is True and answer["tags"]["a"] == 3
assert a.async_({7: "x"}, by_level={"low": [{"n": 1}]}) == {7: "x"}
assert a.async_({1: "x"}, matrix=[[1, "a"]]) == {1: "x"}
assert a.async_({}) == {}
assert [a.maybe(), a.maybe({}), a.maybe({1: "a", 2: "b"}, ("k", 1))] == [None, {}, {1: "a", 2: "b"}]

deep: Nested = "end"
for _ in range(28):
    deep = {1: deep}
samples: List[Numbered] = [
    {},
    {"list": [{1: "a"}, {}, {3: "c"}], "named": {"a": {1: {1: 5}, 2: {}}, "b": {9: {1: 6}}}},
    {"branch": {"names": {}, "below": {1: {"names": {1: "a"}, "below": {1: {"names": {1: "b"}}}}}}},
    {"tagged": [{"kind": "map", "of": {1: "a"}}, {"kind": "list", "of": ["a"]}]},
    {"tagged": [{"kind": "map", "of": {}}, {"kind": "list", "of": []}]},
    {"either": [{1: "a"}, [1], {4: "d"}], "mixed": {1: True}, "free": ["a"]},
    {"nested": {1: "a", 2: [True], 3: {1: "b"}}, "pair": (1, {1: "a"})},
    {"nested": deep},
]
for sample in samples:
    assert a.numbered(sample) == sample, a.numbered(sample)
with a.follow_numbered(samples[1]) as followed:
    assert isinstance(followed, tidelock.Stream) and next(followed) == samples[1] and followed.online
assert list(followed) == []
with a.follow_maybe({1: "x"}) as timed:
    assert timed.next(60) == {1: "x"}
viewed = AwkwardClient(a.client.on("default"))
with tidelock.StreamSet({"k": viewed.follow_maybe({1: "x"})}) as both:
    assert both.next(60) == ("k", {1: "x"})

for number in 1, 2, 3:
    a.visit(number)
pages = list(a.pages_visits(2))
assert [[key for key, _ in page["rows"]] for page in pages] == [[1, 2], [3]]
assert pages[1]["rows"] == [(3, {"at": 5, "tags": {1: "a"}})]
assert list(a.pages_visits(2, pages[0]["cursor"], read="stale")) == pages[1:]
assert list(a.pages_nothing()) == [a.nothing()] == [{"rows": []}]

assert a.expire(timeout="t", timeout_=60) == "t"
assert list(a.pages_visits(2, timeout=60)) == pages
with mock.patch.object(a.client, "call") as call:
    a.expire("t", timeout_=0)
    assert call.call_args[1]["timeout"] == 0
    a.expire("t")
    assert call.call_args[1]["timeout"] is None

assert a.query_put_("r", read_="stale")["read"] == "r"
with a.follow_put_("f") as results:
    assert next(results)["read"] == "f"


async def main() -> None:
    async with tidelock.AsyncClient(sys.argv[1]) as client:
        b = AsyncAwkwardClient(client)
        assert await b.put("k", 1, "f", True, "i") == first
        assert (await b.query_put_("r"))["read"] == "r"
        async for result in b.follow_put_("f"):
            assert result["read"] == "f"
            break
        assert await b.async_({1: "x"}) == {1: "x"}
        async with b.follow_maybe({1: "x"}) as stream:
            assert await stream.__anext__() == {1: "x"}
        assert [result async for result in stream] == []
        async with b.follow_maybe({1: "x"}) as stream:
            assert await stream.next(60) == {1: "x"}
        assert [page async for page in b.pages_visits(2)] == pages


asyncio.run(main())
