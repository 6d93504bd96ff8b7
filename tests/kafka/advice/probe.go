// Prints the partitions that the Go libraries select for keys. Arguments: PARTITIONS HEX_KEY...
package main

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"strconv"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type library struct {
	Partitions map[string][]int `json:"partitions"`
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func place(partition func(key []byte) int) (all []int) {
	for _, key := range os.Args[2:] {
		all = append(all, partition(must(hex.DecodeString(key))))
	}
	return all
}

func main() {
	count := must(strconv.Atoi(os.Args[1]))
	indexes := make([]int, count)
	for index := range indexes {
		indexes[index] = index
	}
	bySarama := func(create sarama.PartitionerConstructor) []int {
		return place(func(key []byte) int {
			message := &sarama.ProducerMessage{Key: sarama.ByteEncoder(key)}
			return int(must(create("orders").Partition(message, int32(count))))
		})
	}
	byKafkaGo := func(balancer kafka.Balancer) []int {
		return place(func(key []byte) int { return balancer.Balance(kafka.Message{Key: key}, indexes...) })
	}
	byFranzGo := place(func(key []byte) int {
		return kgo.StickyKeyPartitioner(nil).ForTopic("orders").Partition(&kgo.Record{Key: key}, count)
	})
	must(os.Stdout.Write(must(json.Marshal(map[string]library{
		"sarama": {map[string][]int{
			"murmur2":      bySarama(sarama.NewMurmur2Partitioner),
			"crc32":        bySarama(sarama.NewConsistentCRCHashPartitioner),
			"fnv1a":        bySarama(sarama.NewHashPartitioner),
			"fnv1a-masked": bySarama(sarama.NewReferenceHashPartitioner),
		}},
		"kafka-go": {map[string][]int{
			"murmur2":      byKafkaGo(&kafka.Murmur2Balancer{}),
			"crc32":        byKafkaGo(&kafka.CRC32Balancer{}),
			"fnv1a":        byKafkaGo(&kafka.Hash{}),
			"fnv1a-masked": byKafkaGo(&kafka.ReferenceHash{}),
		}},
		"franz-go": {map[string][]int{"murmur2": byFranzGo}},
	}))))
}
