package e2e

import (
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// job is something that an operator or a client does on a site. TestRecommendedSetup runs it.
type job struct {
	name    string
	guide   string // the page of docs/operate that it follows, if any
	run     func(*site)
	example string // the module of examples whose program it needs
}

// jobs has the longest first, because they run in parallel.
var jobs = []job{
	{name: "replace-all", guide: "nodes", run: replaceAllJob},
	{name: "swap", guide: "plugins", run: swapJob},
	{name: "transport-pigeon", guide: "plugins", run: pigeonJob, example: "pigeon"},
	{name: "store-sqlite", guide: "plugins", run: sqliteJob, example: "sqlitestore"},
	{name: "store", guide: "plugins", run: storeJob},
	{name: "restore", guide: "backups", run: restoreJob},
	{name: "drill", guide: "backups", run: drillJob},
	{name: "restore-repeated", guide: "backups", run: repeatedRestoreJob},
	{name: "restore-again", guide: "undo", run: restoreAgainJob},
	{name: "restore-offline", run: offlineRestoreJob},
	{name: "name-server-down", guide: "deploy", run: nameServerJob},
	{name: "host-off", guide: "deploy", run: badHostJob(hostIsOff)},
	{name: "host-cut-off", guide: "deploy", run: badHostJob(hostIsCutOff)},
	{name: "node-hangs", guide: "deploy", run: badHostJob(nodeHangs)},
	{name: "node-stopped", guide: "deploy", run: badHostJob(nodeIsStopped)},
	{name: "node-removed", guide: "nodes", run: badHostJob(nodeIsRemoved)},
	{name: "grow-and-shrink", guide: "nodes", run: growAndShrinkJob},
	{name: "replace-host", guide: "nodes", run: replaceHostJob},
	{name: "lost-disk", guide: "nodes", run: lostDiskJob},
	{name: "spare", guide: "nodes", run: spareJob},
	{name: "zones", guide: "nodes", run: zonesJob},
	{name: "move", guide: "nodes", run: moveJob},
	{name: "stranger", guide: "nodes", run: strangerJob},
	{name: "lost-majority", guide: "recover", run: lostMajorityJob},
	{name: "machine-lost-majority", guide: "recover", run: machineLostMajorityJob},
	{name: "old-hosts-return", guide: "recover", run: oldHostsReturnJob},
	{name: "tenants-lost-majority", guide: "recover", run: tenantsLostMajorityJob},
	{name: "copies", guide: "recover", run: copiesJob},
	{name: "older-copy", guide: "recover", run: olderCopyJob},
	{name: "damage", guide: "recover", run: damageJob},
	{name: "removed-replica", guide: "recover", run: removedReplicaJob},
	{name: "peer-tls", guide: "tls", run: peerTLSJob},
	{name: "mutual-tls", guide: "tls", run: mutualTLSJob},
	{name: "renewal", guide: "tls", run: renewalJob},
	{name: "machine-restore", guide: "backups", run: machineRestoreJob},
	{name: "recovered-url", guide: "backups", run: recoveredURLJob},
	{name: "backup-outage", guide: "backups", run: backupOutageJob},
	{name: "scheduled-backups", guide: "backups", run: scheduledBackupsJob},
	{name: "backups", guide: "backups", run: backupsJob},
	{name: "late-volumes", guide: "deploy", run: lateVolumesJob},
	{name: "deploy", guide: "deploy", run: deployJob},
	{name: "relative-paths", guide: "deploy", run: relativePathsJob},
	{name: "contexts", guide: "deploy", run: contextsJob},
	{name: "upgrade", guide: "upgrade", run: upgradeJob},
	{name: "status-from-outside", guide: "upgrade", run: outsideJob},
	{name: "access", guide: "access", run: accessJob},
	{name: "lost-password", guide: "access", run: lostPasswordJob},
	{name: "end-users", guide: "access", run: endUsersJob},
	{name: "machines", guide: "machines", run: machinesJob},
	{name: "tenants", guide: "tenants", run: tenantsJob},
	{name: "rollback", guide: "tenants", run: rollbackJob},
	{name: "rollout", guide: "tenants", run: rolloutJob},
	{name: "time-zones", guide: "tenants", run: timeZonesJob},
	{name: "capacity", guide: "capacity", run: capacityJob},
	{name: "explore", guide: "explore", run: exploreJob},
	{name: "undo-archived", guide: "undo", run: archivedUndoJob},
	{name: "undo", guide: "undo", run: undoJob},
	{name: "purge", guide: "erasing-data", run: purgeJob},
	{name: "monitor", guide: "monitor", run: monitorJob},
	{name: "traces", guide: "monitor", run: tracesJob},
	{name: "node-ids", guide: "troubleshoot", run: nodeIDsJob},
	{name: "node-down", guide: "troubleshoot", run: downJob},
	{name: "bench", guide: "troubleshoot", run: benchJob},
	{name: "apis", run: apisJob},
	{name: "gateway", run: gatewayJob},
	{name: "gateway-why", run: gatewayWhyJob},
	{name: "keys", run: keysJob},
	{name: "calls", run: callsJob},
	{name: "timers", run: timersJob},
}

// coverage names the job that runs a command, or the reason why none does.
type coverage struct{ job, reason string }

// The reasons of several commands.
var (
	aGroup       = coverage{reason: "only groups its subcommands"}
	noCluster    = coverage{reason: "reaches no cluster"}
	localCluster = coverage{reason: "has a local cluster of its own, with fixed ids"}
)

// commandJobs has a row for each command of tidelock. Those of raft-client and raft-node are among
// them. A job fails if it does not run a command whose row names it.
var commandJobs = map[string]coverage{
	"accept-replay":            {reason: "needs two programs whose machines in Go differ"},
	"access":                   aGroup,
	"access disable":           {job: "access"},
	"access enable":            {job: "access"},
	"access recover":           {job: "lost-password"},
	"access status":            {job: "access"},
	"batch":                    {job: "keys"},
	"bench":                    {job: "bench"},
	"bench check":              {job: "bench"},
	"call":                     {job: "apis"},
	"calls":                    aGroup,
	"calls answer":             {job: "calls"},
	"calls drop":               {job: "calls"},
	"calls list":               {job: "calls"},
	"calls resume":             {job: "restore"},
	"calls retry":              {job: "calls"},
	"certs":                    aGroup,
	"certs client":             {job: "mutual-tls"},
	"certs gateway":            {job: "gateway"},
	"certs init":               {job: "deploy"},
	"certs node":               {job: "deploy"},
	"check":                    noCluster,
	"client":                   aGroup,
	"cluster":                  aGroup,
	"cluster add":              {reason: "is for fixed ids; with discovery, nodes add themselves"},
	"cluster address":          {job: "transport-pigeon"},
	"cluster admit":            {reason: "needs a voter that has never started"},
	"cluster demote":           {job: "zones"},
	"cluster drain":            {job: "machines"},
	"cluster health":           {job: "deploy"},
	"cluster members":          {job: "deploy"},
	"cluster promote":          {job: "zones"},
	"cluster rebalance":        {job: "machines"},
	"cluster recover":          {job: "tenants-lost-majority"},
	"cluster remove":           {job: "grow-and-shrink"},
	"cluster resync":           {job: "node-ids"},
	"cluster snapshot":         aGroup,
	"cluster snapshot inspect": {job: "backups"},
	"cluster snapshot save":    {job: "backups"},
	"cluster status":           {job: "monitor"},
	"cluster transfer":         {job: "machines"},
	"cluster upgrade":          {job: "upgrade"},
	"cluster why":              {job: "node-down"},
	"completion":               noCluster,
	"context":                  aGroup,
	"context add":              {job: "contexts"},
	"context list":             {job: "contexts"},
	"context remove":           {job: "contexts"},
	"context show":             {job: "contexts"},
	"context use":              {job: "contexts"},
	"del":                      {job: "keys"},
	"describe":                 {job: "explore"},
	"dev":                      localCluster,
	"diag":                     {job: "monitor"},
	"down":                     localCluster,
	"export":                   {job: "explore"},
	"fixture":                  localCluster,
	"gateway":                  {job: "gateway"},
	"get":                      {job: "keys"},
	"import":                   {job: "explore"},
	"keys":                     {job: "keys"},
	"lock":                     {job: "keys"},
	"log":                      aGroup,
	"log audit":                {job: "access"},
	"log blame":                {job: "undo"},
	"log explain":              {job: "explore"},
	"log purge":                {job: "purge"},
	"log replay":               {job: "node-down"},
	"log show":                 {job: "undo"},
	"log undo":                 {job: "undo"},
	"machine":                  aGroup,
	"machine create":           {job: "machines"},
	"machine describe":         {job: "machines"},
	"machine drop":             {job: "machines"},
	"machine list":             {job: "machines"},
	"machine restore":          {job: "machine-restore"},
	"machine set":              {job: "machines"},
	"man":                      noCluster,
	"new":                      noCluster,
	"node":                     {job: "deploy"},
	"node config":              aGroup,
	"node config check":        {job: "deploy"},
	"node config print":        {job: "deploy"},
	"node init":                {job: "deploy"},
	"plugins":                  noCluster,
	"plugins describe":         {job: "transport-pigeon"},
	"plugins list":             noCluster,
	"plugins verify":           noCluster,
	"profile":                  noCluster,
	"put":                      {job: "keys"},
	"query":                    {job: "tenants"},
	"ready":                    {job: "deploy"},
	"recover":                  {job: "lost-majority"},
	"rejoin":                   {job: "older-copy"},
	"restore":                  {job: "restore"},
	"role":                     aGroup,
	"role grant":               {job: "access"},
	"role revoke":              {job: "access"},
	"run":                      noCluster,
	"script":                   aGroup,
	"script cancel":            {job: "rollout"},
	"script check":             {job: "rollout"},
	"script eval":              {job: "explore"},
	"script logs":              {job: "monitor"},
	"script push":              {job: "tenants"},
	"script rollback":          {job: "rollback"},
	"script show":              {job: "tenants"},
	"script stats":             {job: "monitor"},
	"script suspects":          {job: "upgrade"},
	"script upgrade":           {job: "upgrade"},
	"sim":                      noCluster,
	"status":                   {job: "monitor"},
	"test":                     noCluster,
	"timers":                   aGroup,
	"timers drop":              {job: "timers"},
	"timers list":              {job: "timers"},
	"timers retry":             {job: "timers"},
	"timers skip":              {reason: "needs a schedule that is overdue, as after a restore"},
	"timezones":                aGroup,
	"timezones show":           {job: "time-zones"},
	"timezones update":         {job: "time-zones"},
	"token":                    aGroup,
	"token create":             {job: "access"},
	"token list":               {job: "access"},
	"token revoke":             {job: "access"},
	"txn":                      {job: "keys"},
	"types":                    noCluster,
	"up":                       localCluster,
	"up down":                  localCluster,
	"up logs":                  localCluster,
	"up start":                 localCluster,
	"up status":                localCluster,
	"up stop":                  localCluster,
	"user":                     aGroup,
	"user add":                 {job: "access"},
	"user list":                {job: "access"},
	"user password":            {job: "access"},
	"user quota":               {job: "access"},
	"user remove":              {job: "access"},
	"version":                  noCluster,
	"wal":                      aGroup,
	"wal dump":                 {job: "node-down"},
	"wal verify":               {job: "node-down"},
	"watch":                    {job: "keys"},
}

// typedCommand matches a program in a line of the shell, and the words after it.
var typedCommand = regexp.MustCompile(
	`(?:^|[ (])(tidelock|raft-client|raft-node|pigeon)((?: [a-z-]+)*)`)

// record notes the commands in a line of the shell.
func (s *site) record(line string) {
	for _, found := range typedCommand.FindAllStringSubmatch(line, -1) {
		words := strings.Fields(found[2])
		if found[1] == "raft-node" {
			words = slices.Insert(words, 0, "node")
		}
		for ; len(words) > 0; words = words[:len(words)-1] {
			command := strings.Join(words, " ")
			if _, ok := commandJobs[command]; ok {
				s.typed[command] = true
				break
			}
		}
	}
}

func TestEveryCommandHasAJobOrAReason(t *testing.T) {
	// The script for completion has a case for each command of the tree, also for hidden ones.
	script, err := exec.Command(filepath.Join(programs.dir, "tidelock"), "completion", "bash").Output()
	if err != nil {
		t.Fatal(err)
	}
	exists := map[string]bool{}
	for _, found := range regexp.MustCompile(`(?m)^\t'tidelock (.+)'\)$`).FindAllSubmatch(script, -1) {
		command := strings.TrimPrefix(string(found[1]), "client ")
		if _, ok := commandJobs[command]; !ok && !exists[command] {
			t.Errorf("the command %q has no row in commandJobs", command)
		}
		exists[command] = true
	}
	for command, row := range commandJobs {
		isJob := slices.ContainsFunc(jobs, func(j job) bool { return j.name == row.job })
		switch {
		case !exists[command]:
			t.Errorf("commandJobs has a row for %q, which is no command", command)
		case isJob == (row.reason != "") || !isJob && row.job != "":
			t.Errorf("the row of %q is %+v, want either one of the jobs or a reason", command, row)
		}
	}
}

func TestEveryPageOnOperationHasAJob(t *testing.T) {
	var followed []string
	for _, j := range jobs {
		if j.guide != "" {
			followed = append(followed, path.Join("operate", j.guide+".md"))
		}
	}
	slices.Sort(followed)
	want := slices.DeleteFunc(pagesIn(t, "operate"), func(page string) bool {
		_, isExcused := testedElsewhere[page]
		return isExcused || page == "operate/fixed-ids.md" // the recommended set-up has discovery
	})
	if got := slices.Compact(followed); !slices.Equal(got, want) {
		t.Errorf("the jobs follow %s, want %s", got, want)
	}
}
