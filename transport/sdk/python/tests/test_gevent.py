"""Under gevent, the thread of a client is a greenlet, so the child of a fork has it too."""

from support import Case, run_program

FORK = """
from gevent import monkey
monkey.patch_all()
import gevent, os, sys, tidelock

client = tidelock.Client(sys.argv[1], timeout=60)
counts = client.follow("count", [sys.argv[2]])
assert next(counts) == 0
hold, release = os.pipe()
child = os.fork()
if child == 0:
    os.close(release)
    gevent.select.select([hold], [], [])
    os._exit(0)
for total in range(10, 201, 10):
    gevent.joinall([gevent.spawn(client.call, "add", [sys.argv[2]]) for _ in range(10)])
    assert total in counts
print(client.query("count", [sys.argv[2]]))
"""

LOCAL_TOKEN = """
from gevent import monkey
monkey.patch_all()
import gevent, gevent.local, sys, tidelock

request = gevent.local.local()
request.token = "tl.ann.1"
client = tidelock.Client(sys.argv[1], token=lambda: request.token, timeout=60)
counts = client.follow("count", [sys.argv[2]])
next(counts)
client.call("add", [sys.argv[2]])
print(gevent.spawn(counts.next, 30).get())
"""

TIMEOUTS = """
from gevent import monkey
monkey.patch_all()
import gevent, sys, tidelock

client = tidelock.Client(sys.argv[1], timeout=60)
for n in range(100):
    assert client.call("echo", [n]) == n
    error = TimeoutError(110, "late") if n % 2 else None
    timeout = gevent.Timeout(n / 1e5, error)
    try:
        with timeout:
            client.call("take", [sys.argv[2]], wait=30)
    except BaseException as raised:
        assert raised is (error or timeout), raised
    else:
        sys.exit("the timeout is lost")
"""


class Gevent(Case):
    def test_a_timeout_reaches_the_caller_and_harms_no_later_call(self) -> None:
        self.assertEqual(run_program(TIMEOUTS, self.name), "")

    def test_child_of_a_fork_takes_nothing_from_its_parent(self) -> None:
        self.assertEqual(run_program(FORK, self.name), "200\n")

    def test_stream_goes_on_in_a_greenlet_that_has_no_token(self) -> None:
        self.assertEqual(run_program(LOCAL_TOKEN, self.name), "1\n")
