module example.org/filestore

go 1.26.0

require github.com/tidelock-raft/tidelock v0.0.0

require golang.org/x/sys v0.51.0 // indirect

replace github.com/tidelock-raft/tidelock => ../..
