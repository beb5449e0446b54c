// A health check with a random number and a time zone.
package main

func main() {}
