// Sends and consumes with RocketMQ's Go client. Arguments: a name server and a new topic.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"sort"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

func main() {
	rlog.SetLogLevel("error")
	nameServer := primitive.NewPassthroughResolver([]string{os.Args[1]})
	send(nameServer, os.Args[2])
	for _, line := range consume(nameServer, os.Args[2], 3) {
		fmt.Println(line)
	}
}

func send(nameServer primitive.NsResolver, topic string) {
	sender, err := producer.NewDefaultProducer(producer.WithNsResolver(nameServer),
		producer.WithInstanceName("sender"), producer.WithSendMsgTimeout(30*time.Second))
	check(err)
	check(sender.Start())
	message := func(body, tag string) *primitive.Message {
		m := primitive.NewMessage(topic, []byte(body)).WithTag(tag).WithKeys([]string{"key"})
		m.WithProperty("region", "eu")
		return m
	}
	for _, batch := range [][]*primitive.Message{
		{message("single", "paid")},
		{message("filtered", "draft"), message("batched", "paid")},
		{message("delayed", "paid").WithDelayTimeLevel(1)},
	} {
		result, err := sender.SendSync(context.Background(), batch...)
		check(err)
		fmt.Println("sent:", result.Status == primitive.SendOK)
	}
	check(sender.Shutdown())
}

func consume(nameServer primitive.NsResolver, topic string, count int) []string {
	reader, err := consumer.NewPushConsumer(consumer.WithNsResolver(nameServer),
		consumer.WithGroupName(topic), consumer.WithInstance("reader"),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	check(err)
	received := make(chan string, 100)
	check(reader.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: "paid"},
		func(_ context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			for _, m := range batch {
				received <- fmt.Sprintf("received: %s %s %s %s",
					m.Body, m.GetTags(), m.GetKeys(), m.GetProperty("region"))
			}
			return consumer.ConsumeSuccess, nil
		}))
	check(reader.Start())
	lines := make([]string, count)
	for i := range lines {
		lines[i] = <-received
	}
	check(reader.Shutdown())
	sort.Strings(lines)
	return lines
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
