"""The values of Python that a script does not have."""

import dataclasses
import enum
import re
import uuid
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Any, ClassVar, List

import tidelock
from support import PATIENCE, Case


class Status(enum.Enum):
    OPEN = "open"
    DUE = date(2027, 1, 2)


class Level(enum.IntEnum):
    HIGH = 3


class Colour(str, enum.Enum):
    RED = "red"


@dataclasses.dataclass
class Box:
    value: Any
    shared: ClassVar[int] = 1  # it is no field


class Model:
    """Is like one of Pydantic."""

    def model_dump(self) -> object:
        return {"value": [Decimal("1.10"), Status.OPEN]}


ID = uuid.UUID(int=255)
NOON = datetime(2027, 1, 2, 12, 0, 0, 1999, timezone(timedelta(hours=2)))


class Values(Case):
    def test_follow_the_rule(self) -> None:
        client = self.connect()
        for value, want in [
            (NOON, 1798884000001), (datetime(1969, 12, 31, 23, 59, 59, 999500, timezone.utc), -1),
            (timedelta(minutes=1), 60000), (date(2027, 1, 2), "2027-01-02"), (time(9), "09:00:00"),
            (ID, "00000000-0000-0000-0000-0000000000ff"), (Decimal("19.90"), "19.90"),
            (Decimal("1E+3"), "1000"), (Decimal("-1E-8"), "-0.00000001"), (Status.OPEN, "open"),
            (Status.DUE, "2027-01-02"), (Level.HIGH, 3), (Colour.RED, "red"),
            (Box([Box(Status.OPEN)]), {"value": [{"value": "open"}]}),
            ({ID: 1, Status.OPEN: 2, Colour.RED: 3}, {str(ID): 1, "open": 2, "red": 3}),
            ({Level.HIGH: 1}, {3: 1}),
        ]:
            with self.subTest(repr(value)):
                self.assertEqual(client.call("echo", [value]), want)
        self.assertEqual(client.call("echo", Box(7)), 7)

    def test_of_other_types_go_through_encode(self) -> None:
        client = self.connect(encode=lambda model: model.model_dump())
        model: Any = Model()
        self.assertEqual(client.call("echo", [[model]]), [{"value": ["1.10", "open"]}])
        self.assertEqual(client.call("echo", model), ["1.10", "open"])
        self.assertEqual(client.follow("describe", [model]).next(PATIENCE), "string value")
        with self.assertRaisesRegex(TypeError, r"args\[0\]: encode has failed for a set") as raised:
            client.call("echo", [{1}])
        self.assertIsInstance(raised.exception.__cause__, AttributeError)
        self.assertRaisesRegex(TypeError, "encode has left a set",
                               self.connect(encode=lambda v: v).call, "echo", [{1}])
        self.assertRaisesRegex(TypeError, r"args\.value\.tags: encode has returned None for a set",
                               self.connect(encode=lambda v: None).call, "echo",
                               {"value": {"tags": {1}}})
        self.assertRaisesRegex(TypeError, "encode must be", self.connect, encode=1)

    def test_that_cannot_be_sent_are_named(self) -> None:
        client, cycle = tidelock.Client("http://127.0.0.1:1", timeout=0), Box(None)
        cycle.value = cycle
        mistakes: List[Any] = [
            ({1}, TypeError, ": a script has no value like set"), (Box, TypeError, ": a script"),
            (datetime(2027, 1, 2), ValueError, ": a datetime needs a time zone"),
            (Decimal("NaN"), ValueError, ": a Decimal"), (2**53, ValueError, ": integers"),
            (Decimal("1E+999999999"), ValueError, ": a Decimal"), (cycle, ValueError, ".value.v"),
            ("\ud800", ValueError, ": the str"), ({1.5: 1}, TypeError, "[1.5]: the key"),
            ({ID: 1, str(ID): 2}, ValueError, ": two keys"), ({"a b": {1}}, TypeError, "['a b']"),
        ]
        for value, kind, want in mistakes:
            with self.assertRaisesRegex(kind, "^" + re.escape("args.order.lines[1].value" + want)):
                client.call("echo", {"order": {"lines": [0, Box(value)]}})
