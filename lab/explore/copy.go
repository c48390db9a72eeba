package explore

import (
	"net/netip"
	"reflect"
	"time"
	"unsafe"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// copier copies a World with all that belongs to it, also the unexported fields of a node. So a story can be continued
// in several ways without playing it from the beginning.
type copier struct {
	made map[unsafe.Pointer]unsafe.Pointer
} // by original

// shared has the types of values that nobody changes. Copies share them.
var shared = map[reflect.Type]bool{ //nolint:gochecknoglobals // a table
	reflect.TypeFor[time.Time](): true, reflect.TypeFor[netip.Addr](): true, reflect.TypeFor[error](): true,
	reflect.TypeFor[node.Config](): true, reflect.TypeFor[node.ClaimConfig](): true, reflect.TypeFor[node.Restored](): true,
	reflect.TypeFor[*settings.Settings](): true, reflect.TypeFor[settings.Claim](): true, reflect.TypeFor[*settings.Instance](): true,
	reflect.TypeFor[vrrp.Config](): true, reflect.TypeFor[witness.Config](): true, reflect.TypeFor[permission.Settings](): true,
	reflect.TypeFor[arbiter.Members](): true, reflect.TypeFor[arbiter.Report](): true, reflect.TypeFor[witness.Observation](): true,
}

func copyOf(w *World) *World {
	c := copier{map[unsafe.Pointer]unsafe.Pointer{}}
	c.own(reflect.TypeFor[*World](), unsafe.Pointer(&w))
	return w
}

// own is told where a value is that was copied bit by bit, and replaces what it refers to by copies.
func (c copier) own(t reflect.Type, at unsafe.Pointer) {
	if !refers(t) {
		return
	}
	switch t.Kind() { //nolint:exhaustive // the others refer to nothing
	case reflect.Struct:
		for f := range t.Fields() {
			c.own(f.Type, unsafe.Add(at, f.Offset))
		}
	case reflect.Array:
		for i := range t.Len() {
			c.own(t.Elem(), unsafe.Add(at, uintptr(i)*t.Elem().Size()))
		}
	case reflect.Pointer:
		c.pointer(t.Elem(), (*unsafe.Pointer)(at))
	case reflect.Func:
		c.method((**method)(at))
	default:
		c.container(reflect.NewAt(t, at).Elem())
	}
}

func (c copier) pointer(t reflect.Type, at *unsafe.Pointer) {
	if *at == nil {
		return
	}
	made, ok := c.made[*at]
	if !ok {
		v := reflect.New(t)
		v.Elem().Set(reflect.NewAt(t, *at).Elem())
		made = v.UnsafePointer()
		c.made[*at] = made
		c.own(t, made)
	}
	*at = made
}

// container copies what a slice, a map or an interface contains.
func (c copier) container(v reflect.Value) {
	if v.IsNil() {
		return
	}
	switch v.Kind() { //nolint:exhaustive // the others contain nothing
	case reflect.Slice:
		s := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(s, v)
		for i := range s.Len() {
			c.own(v.Type().Elem(), s.Index(i).Addr().UnsafePointer())
		}
		v.Set(s)
	case reflect.Map:
		m := reflect.MakeMapWithSize(v.Type(), v.Len())
		for each := v.MapRange(); each.Next(); {
			m.SetMapIndex(each.Key(), c.value(each.Value()))
		}
		v.Set(m)
	case reflect.Interface:
		v.Set(c.value(v.Elem()))
	default:
		panic("explore: a state has a " + v.Type().String())
	}
}

func (c copier) value(v reflect.Value) reflect.Value {
	if !refers(v.Type()) {
		return v
	}
	n := reflect.New(v.Type()).Elem()
	n.Set(v)
	c.own(v.Type(), n.Addr().UnsafePointer())
	return n
}

// method is what a function value refers to if it is a method of a pointer, as in f := x.Do. Nodes have no others.
type method struct {
	code uintptr
	of   unsafe.Pointer
}

func (c copier) method(at **method) {
	if *at == nil {
		return
	}
	of, ok := c.made[(*at).of]
	if !ok {
		panic("explore: a state has a function that is no method of what belongs to it")
	}
	*at = &method{(*at).code, of}
}

var referring = map[reflect.Type]bool{} //nolint:gochecknoglobals // remembers what refers has found

// refers reports whether values of the type refer to anything that copies must not share.
func refers(t reflect.Type) bool {
	known, ok := referring[t]
	if !ok {
		known = !shared[t] && refersNow(t)
		referring[t] = known
	}
	return known
}

func refersNow(t reflect.Type) bool {
	switch t.Kind() { //nolint:exhaustive // the others refer to nothing
	case reflect.Struct:
		for f := range t.Fields() {
			if refers(f.Type) {
				return true
			}
		}
		return false
	case reflect.Array:
		return refers(t.Elem())
	case reflect.Pointer, reflect.Func, reflect.Slice, reflect.Map, reflect.Interface:
		return true
	default:
		return false
	}
}
