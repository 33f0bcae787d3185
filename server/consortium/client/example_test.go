package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"althing/server/consortium/client"
)

// This example needs a consortium, such as that of "althing up --protocol=pnyx".
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	c := &client.Client{URL: "http://localhost:2379"}
	answer, err := c.Submit(ctx, "at asset/7 0 ; set asset/7 north ; add north/assets 1")
	if err != nil {
		log.Print(err)
		return
	}
	receipt, err := c.Receipt(ctx, answer.ID)
	if err != nil {
		log.Print(err)
		return
	}
	fmt.Printf("%s\n", receipt)
}
