package whole

import "net/netip"

// partsNet has the addresses that a World hands out. No other host is in it.
const partsNet = "127.1.0.0/16"

// NewIP returns the address of a host that nothing else in the seed has. So a fault of this host
// strikes no other part. Part.Prepare may call it.
func (w *World) NewIP() netip.Addr {
	if !w.lastIP.IsValid() {
		w.lastIP = netip.MustParsePrefix(partsNet).Addr()
	}
	w.lastIP = w.lastIP.Next()
	return w.lastIP
}

// NewAddr returns an address for Serve, on a host of NewIP.
func (w *World) NewAddr() string { return netip.AddrPortFrom(w.NewIP(), 80).String() }
