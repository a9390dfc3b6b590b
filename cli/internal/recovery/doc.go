// Package recovery has the code that reads backups, archived logs and stopped nodes, for commands
// such as restore, machine restore, log and recover.
//
//	moment/source  reads a log: an archived one (archive.go), or that of a running or stopped node
//	moment         replays a log up to a moment
//	resolve        finds the state of each machine in a backup file, an archive or a log
//	backupurl      opens the URL of scheduled backups, and chooses among what is there
//	backupset      reads and writes the file with the backups of all machines
//	datadir        reads and changes the data directory of a stopped node
//	machineplugin  loads a stored state into its machine plugin
//
// Package persist/archive has the format of an archive, and writes it.
package recovery
