// Package apitest checks that all APIs report outcomes alike, by HTTP, GRPC and Errors, and that
// they keep to the budget of all clients, by Budget. Node is a service for other tests of
// an API.
package apitest
