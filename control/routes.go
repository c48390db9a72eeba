package control

import (
	"context"
	"fmt"
	"net/http"

	"github.com/solovip/solovip/status"
)

// Route is one request of the API. docs/openapi.json is made from all of them.
type Route struct {
	Method, Path string
	Summary      string
	Query        map[string]string // parameter -> what it does
	Body         any               // a value of the type of the request's body; nil: it has none
	Answer       any               // a value of the type of the answer; a string is text, all others are JSON

	handler http.HandlerFunc // nil: this daemon does not offer it
}

// Reads says that a request changes nothing.
func (r Route) Reads() bool { return r.Method == http.MethodGet }

// Routes returns every request that a node, the worker for its virtual servers or a witness answers.
func Routes() []Route { return new(Server).routes() }

// routes returns all requests, with the handlers of those that s offers.
func (s *Server) routes() []Route {
	node := &asker[status.Snapshot]{snapshot: s.Snapshot}
	var witness func(context.Context) (WitnessSnapshot, error)
	if s.Witness != nil {
		witness = (&asker[WitnessSnapshot]{snapshot: s.Witness}).ask
	}
	return []Route{
		{
			Method: http.MethodGet, Path: "/v1/snapshot", Summary: "The status of a node and of its cluster, as `solovip status --json` shows it",
			Query: map[string]string{"watch": "set to 1 to stream the status as one line of JSON per update: at once, " +
				"after each change, and every second"},
			Answer: status.Snapshot{}, handler: offered(s.Snapshot != nil, snapshots(node, essenceOf)),
		},
		{
			Method: http.MethodGet, Path: "/v1/roles", Summary: "Which instances are MASTER on a node, " +
				"and which BFD sessions are up. With many resource groups, this request is much cheaper than the full status",
			Query: map[string]string{"watch": "set to 1 to stream the roles as one line of JSON per update: at once, " +
				"after each change, and every second"},
			Answer: status.Roles{}, handler: offered(s.Roles != nil, snapshots(&asker[status.Roles]{snapshot: s.Roles}, essenceOfRoles)),
		},
		{
			Method: http.MethodGet, Path: "/v1/healthz", Summary: "Whether the node's main event loop is responding",
			Answer: Health{}, handler: offered(s.Snapshot != nil, healthz(node)),
		},
		{
			Method: http.MethodGet, Path: HolderPath, Summary: "Who holds a VIP: 200 on the node that does, 503 elsewhere, 404 if there is no such instance or sync group",
			Answer: "", handler: offered(s.Snapshot != nil || s.Witness != nil, Holder(node.ask, witness)),
		},
		question("/v1/lvs", "The virtual servers of a node, with their real servers and checks", s.LVS),
		question("/v1/lvs/outages", "Which virtual servers cannot serve clients, and why", s.Outages),
		question("/v1/witness", "The status of a witness and of the clusters that it serves", s.Witness),
		s.explainRoute(),
		s.previewRoute(),
		s.reloadAllRoute(),
		order("/v1/handover", "Hand a VIP over to another node", s.Handover != nil, func(ctx context.Context, r HandoverRequest) (string, error) {
			return s.Handover(ctx, r.Claim, r.To)
		}),
		order("/v1/standby", "Turn standby mode on or off. In standby mode, the node hands over all its VIPs and takes none",
			s.Standby != nil, func(ctx context.Context, r StandbyRequest) (string, error) {
				return s.Standby(ctx, r.On)
			}),
		order("/v1/trust-witness", "Accept the current witness as the replacement for the previous witness",
			s.TrustWitness != nil, func(ctx context.Context, _ struct{}) (string, error) {
				return s.TrustWitness(ctx)
			}),
		order("/v1/take", "Force a takeover: the operator confirms that the other members are powered off", s.Take != nil, s.Take),
		order("/v1/guard/pause", "Pause or resume the monitoring of a VIP's guarded services", s.PauseGuards != nil, s.PauseGuards),
		order("/v1/guard/clear", "Allow this node to run a guarded service again, "+
			"with its current data", s.ClearGuard != nil, s.ClearGuard),
		order("/v1/guard/exclude", "Mark the data of all other nodes as stale, "+
			"so that they do not run a guarded service until they are cleared", s.ExcludeOthers != nil, s.ExcludeOthers),
		order("/v1/members", "Change the list of the cluster's members", s.Members != nil, s.Members),
		order("/v1/fence", "Fence this node: it releases a VIP by force, and does not take it again until the fencing is cleared",
			s.Fence != nil, func(ctx context.Context, r FenceRequest) (string, error) {
				return s.Fence(ctx, r.Claim)
			}),
		order("/v1/fence/clear", "Clear this node's fencing, for one resource group or for all of them",
			s.ClearFence != nil, func(ctx context.Context, r FenceRequest) (string, error) {
				return s.ClearFence(ctx, r.Claim)
			}),
		order("/v1/lvs/operate", "Override the weight or state of a real server, "+
			"or remove the override", s.Operate != nil, s.Operate),
	}
}

// offered returns h, or nil if the daemon does not offer it.
func offered(yes bool, h http.HandlerFunc) http.HandlerFunc {
	if !yes {
		return nil
	}
	return h
}

// question returns the route of a request that is answered with a snapshot.
func question[S any](path, summary string, snapshot func() S) Route {
	a := &asker[S]{snapshot: snapshot}
	return Route{
		Method: http.MethodGet, Path: path, Summary: summary, Answer: *new(S),
		handler: offered(snapshot != nil, func(w http.ResponseWriter, r *http.Request) { answer(w, r, a) }),
	}
}

// order returns the route of a command.
func order[C any](path, summary string, offers bool, do func(context.Context, C) (string, error)) Route {
	return Route{
		Method: http.MethodPost, Path: path, Summary: summary, Body: *new(C), Answer: Agreement{},
		handler: offered(offers, func(w http.ResponseWriter, r *http.Request) { command(w, r, do) }),
	}
}

// snapshots answers with the node's status, once or again and again.
func snapshots[S any](a *asker[S], essenceOf func(S) essence) http.HandlerFunc {
	watchers := make(chan struct{}, maxWatchers)
	return func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Query().Get("watch") {
		case "", "0":
			answer(w, r, a)
		case "1":
			select {
			case watchers <- struct{}{}:
				defer func() { <-watchers }()
				watch(w, r, a, essenceOf)
			default:
				refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("the limit of %d clients watching the status has been "+
					"reached: close one of them", maxWatchers))
			}
		default:
			refuse(w, http.StatusBadRequest, "watch must be 0 or 1")
		}
	}
}

// healthz answers whether the node's loop answers.
func healthz(a *asker[status.Snapshot]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := a.ask(r.Context()); err != nil {
			refuse(w, http.StatusServiceUnavailable, err.Error())
			return
		}
		reply(w, http.StatusOK, Health{Status: "ok"})
	}
}
