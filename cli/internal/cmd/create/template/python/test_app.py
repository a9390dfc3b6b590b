from pathlib import Path

import tidelock.testing

from app import sell
from client import CLASS

# Gives each test an empty machine.
machine = tidelock.testing.fixture(Path(__file__).with_name("NAME.lua"))


def test_a_sale_reduces_the_stock(machine: tidelock.testing.Machine) -> None:
    shop = CLASS(machine.client)
    shop.restock("tea", 5)
    assert sell(shop, "tea", 2) == "sold 2 tea, 3 left"


def test_too_few_are_not_sold(machine: tidelock.testing.Machine) -> None:
    shop = CLASS(machine.client)
    shop.restock("tea", 1)
    assert sell(shop, "tea", 2) == "sorry, only 1 tea left"
