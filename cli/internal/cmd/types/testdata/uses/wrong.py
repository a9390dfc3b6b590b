"""mypy must refuse each marked line, and no other."""

from of_bank_bank import BankClient
from of_testdata_awkward import AwkwardClient
from of_testdata_shop import AsyncShopClient, ShopClient


async def f(shop: ShopClient, later: AsyncShopClient, a: AwkwardClient, i: BankClient) -> None:
    order = shop.place_order("ann", [{"item": "tea", "count": 2}])
    shop.place_orders("ann", [])  # wrong
    shop.place_order("ann")  # wrong
    shop.place_order("ann", [], notes="")  # wrong
    shop.place_order("ann", [{"item": "tea", "count": "two"}])  # wrong
    shop.place_order("ann", [{"item": "tea"}])  # wrong
    shop.place_order("ann", [], read="stale")  # wrong
    order["status"] = "sent"  # wrong
    order["total"]  # wrong
    len(order["id"])  # wrong
    shop.order(1)["id"]  # wrong
    next(shop.follow_order(1))["id"]  # wrong
    await later.order("1")  # wrong
    later.place_order("ann", [])  # wrong
    a.class_({"a": [object()]})  # wrong
    a.class_(this=4)  # wrong
    a.client_({"value": 1, "children": [{"value": "2", "children": []}]})  # wrong
    a.async_({"a": "b"})  # wrong
    a.async_(["b"])  # wrong
    a.async_({}).append("b")  # wrong
    a.maybe(None, (1, "k"))  # wrong
    next(a.pages_visits(2))["rows"][0][1]["when"]  # wrong
    len(a.visits(2)["rows"][0][0])  # wrong
    a.async_({}, by_level={"middle": []})  # wrong
    a.put("k", 1, None, True, result="no table")  # wrong
    a.int_(1, "no list")  # wrong
    a.import_(1)  # wrong
    i.none()  # wrong
