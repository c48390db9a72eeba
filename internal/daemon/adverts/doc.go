// Package adverts keeps a VRRP socket for each instance that has begun. It sends the adverts of the node, and posts those that it hears.
package adverts
