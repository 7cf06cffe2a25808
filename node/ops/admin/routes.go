package admin

import (
	"io"
	"net/http"
	"net/http/pprof"

	"rotunda"
	"rotunda/control"
	"rotunda/control/expiry"
	"rotunda/node/membership"
	"rotunda/node/ops/drain"
	"rotunda/node/ops/hostlink"
	"rotunda/node/ops/join"
	"rotunda/node/ops/logadmin"
	"rotunda/node/ops/settings"
	"rotunda/node/rooms/trace"
)

// The receiver of a handler decides when its route is served: that of Core always, and that of Services or etcdLog while the control log is open.

// Monitoring and diagnostics. Healthz and Readyz report a failure with the status 503 and their response in Error.Body.
var (
	Metrics = stream[None](Spec{Pattern: "GET /metrics", Monitoring: true}, (*Core).metrics)
	Healthz = route[None, Liveness](Spec{Pattern: "GET /healthz", Monitoring: true}, (*Core).healthz)
	Readyz  = route[None, Readiness](Spec{Pattern: "GET /readyz", Monitoring: true}, (*Core).readyz)
	Targets = route[None, []membership.TargetGroup](Spec{Pattern: "GET /v1/targets", Monitoring: true, Status: retryStatus}, (*Core).targets)

	PortCheck = route[None, PortAccess](Spec{Pattern: "GET /v1/port-check"}, (*Core).portCheck)
	Rooms     = route[None, []control.Summary](Spec{Pattern: "GET /v1/rooms"}, (*Core).rooms)
	TraceRoom = route[None, trace.Room](Spec{Pattern: "GET /v1/rooms/{room}/trace", NeedsStart: true, Status: traceStatus}, (*Core).traceRoom)

	_ = stream[None](Spec{Pattern: "GET /debug/pprof/"}, profile(pprof.Index))
	_ = stream[None](Spec{Pattern: "GET /debug/pprof/profile"}, profile(pprof.Profile))
	_ = stream[None](Spec{Pattern: "GET /debug/pprof/trace"}, profile(pprof.Trace))
)

// Members and drains.
var (
	Members    = route[None, []rotunda.Member](Spec{Pattern: "GET /v1/members"}, (*Core).members)
	ForgetNode = route[None, None](Spec{Pattern: "DELETE /v1/members/{node}", Success: http.StatusNoContent, Status: forgetStatus}, (*Core).forgetNode)
	RevokeNode = route[None, None](Spec{
		Pattern: "POST /v1/members/{node}/revoke", NeedsStart: true, Success: http.StatusNoContent, Status: revokeStatus,
	}, (*Core).revokeNode)

	DrainStatus = route[None, Draining](Spec{Pattern: "GET /v1/drain", NeedsStart: true, Edge: EdgeServes}, (*Core).draining)
	Drain       = route[DrainRequest, drain.Order](drainSpec("POST /v1/drain"), (*Core).orderDrain)
	CancelDrain = route[DrainRequest, drain.Order](drainSpec("DELETE /v1/drain"), (*Core).orderDrain)
)

// Join tokens and links for hosting.
var (
	JoinTokens      = route[None, []join.Info](Spec{Pattern: "GET /v1/join-tokens", Edge: EdgeRefuses, Status: tokenStatus}, (*Core).joinTokens)
	CreateJoinToken = route[join.TokenRequest, join.CreatedToken](Spec{
		Pattern: "POST /v1/join-tokens", BodyError: invalidRequest, Status: tokenStatus,
	}, (*Core).createJoinToken, (*Core).managesTokens)
	RevokeJoinToken = route[None, None](Spec{Pattern: "DELETE /v1/join-tokens/{id}", Status: tokenStatus}, (*Core).revokeJoinToken)

	HostLinks      = route[None, []hostlink.Status](linkSpec("GET /v1/host-links"), (*Services).hostLinks)
	CreateHostLink = route[hostlink.Request, hostlink.Status](linkSpec("POST /v1/host-links"), (*Services).createHostLink)
	RevokeHostLink = route[None, None](linkSpec("DELETE /v1/host-links/{id}"), (*Services).revokeHostLink)
	Hosts          = route[None, []hostlink.Host](linkSpec("GET /v1/invited-hosts"), (*Services).hosts)
	RevokeHost     = route[hostlink.Revocation, hostlink.Host](linkSpec("POST /v1/invited-hosts/revoke"), (*Services).revokeHost)
)

// The steps of the commands in package operate.
var (
	Settings       = route[None, settings.Overview](settingsSpec("GET /v1/settings"), (*Core).settings)
	ChangeSettings = route[settings.Command, settings.Overview](settingsSpec("POST /v1/settings"), (*Core).changeSettings)
	OrderNode      = route[settings.Order, settings.Status](settingsSpec("POST /v1/members/{node}/order"), (*Core).orderNode)
	ReleaseVote    = route[None, None](settingsSpec("DELETE /v1/members/{node}/vote"), (*Core).releaseVote)
	Lock           = route[settings.Lock, None](settingsSpec("POST /v1/lock"), (*Core).lock)
	Unlock         = route[settings.Lock, None](settingsSpec("DELETE /v1/lock"), (*Core).lock)

	PreviewExpiry = route[expiry.Retention, expiry.Loss](Spec{
		Pattern: "POST /v1/expiry/preview", NeedsStart: true, BodyMax: 1 << 10, BodyError: "the body is not a set of retention periods: ",
	}, (*Services).previewExpiry)
	NodeHoldings = route[None, Holdings](Spec{Pattern: "GET /v1/holdings", NeedsStart: true, Status: retryStatus}, (*Services).holdings)
	// Recordings is served by the feature recording. It is declared here because the removal of a node depends on it.
	Recordings = Declare[None, []Recording](Spec{Pattern: "GET /v1/recordings", NeedsStart: true})
)

// Backups and the control log. VerifyLog and RepairLog respond with one logadmin.Verdict per line, and RestoreLog with text.
var (
	BackUp = stream[None](Spec{Pattern: "POST /v1/backup", NeedsStart: true}, (*Core).backUp)

	LogMembers   = route[None, []logadmin.Member](Spec{Pattern: "GET /v1/log/members"}, etcdLog.members)
	AddLogMember = route[LogPeer, None](Spec{
		Pattern: "POST /v1/log/members", Success: http.StatusNoContent, Status: logStatus,
	}, etcdLog.addMember, etcdLog.embedded)
	RemoveLogMember = route[None, None](Spec{
		Pattern: "DELETE /v1/log/members/{name}", Success: http.StatusNoContent, Status: logStatus,
	}, etcdLog.removeMember, etcdLog.embedded)

	VerifyLog  = stream[None](Spec{Pattern: "GET /v1/log/verify", Status: logStatus}, etcdLog.verify)
	RepairLog  = stream[None](Spec{Pattern: "POST /v1/log/verify", Status: logStatus}, etcdLog.repair)
	CompactLog = route[None, logadmin.Compacted](Spec{Pattern: "POST /v1/log/compact", Status: logStatus}, etcdLog.compact)
	LogSpace   = route[None, logadmin.Space](Spec{Pattern: "GET /v1/log/space", Status: logStatus}, etcdLog.space)
	EraseRooms = route[logadmin.Selection, logadmin.Erased](Spec{Pattern: "POST /v1/log/erase", Status: logStatus}, etcdLog.erase)
	BackUpLog  = stream[None](Spec{Pattern: "GET /v1/log/backup", Status: logStatus}, etcdLog.backUp)
	RestoreLog = stream[io.Reader](Spec{Pattern: "POST /v1/log/restore", Status: logStatus}, etcdLog.restore)
)
