package conftest

import (
	"time"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/node"
)

// Node stands in for the node of an executor. It decides nothing.
type Node struct {
	next []node.Action
	got  []node.Event
}

// Step implements [executor.Node].
func (n *Node) Step(_ time.Time, ev node.Event) (actions []node.Action) {
	n.got = append(n.got, ev)
	actions, n.next = n.next, nil
	return actions
}

// Then makes the node answer the next event with these actions.
func (n *Node) Then(actions ...node.Action) { n.next = actions }

// Do lets x carry out the actions, and returns all events that the node has got since the last call.
func (n *Node) Do(x *executor.Executor, actions ...node.Action) (got []node.Event) {
	x.Run()
	n.Then(actions...)
	x.Post(node.Tick{})
	x.Run()
	got, n.got = n.got, nil
	return got
}
