"""What a client reads from the text of a token."""

import base64
import json
import unittest

from tidelock import _tokens


def jwt(**claims: object) -> _tokens.Secret:
    payload = base64.urlsafe_b64encode(json.dumps({"sub": "ann", **claims}).encode())
    token = _tokens._parse(f"e30.{payload.decode().rstrip('=')}.c2ln")
    assert token is not None
    return token


class Claims(unittest.TestCase):
    def test_the_order_of_a_list_changes_no_claim(self) -> None:
        first = jwt(groups=["a", 1], realm={"roles": ["x", "y"]}, tenant=["a"])
        second = jwt(groups=[1, "a"], realm={"roles": ["y", "x"]}, tenant=["a", "b"])
        self.assertEqual(_tokens.changed_claims(first, second), {"tenant"})
