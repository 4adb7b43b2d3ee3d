# A cluster for the other services of this file, and its page at http://localhost:8080/?token=local-only.
services:
  kafka:
    image: kafka-playground
    command:
      - serve
      # For clients on the host, use --advertise=localhost and publish the ports 9092-9094.
      - --advertise=kafka
      - |
        --scenario=cluster brokers=3
        topic orders partitions=2
    environment:
      PLAYGROUND_TOKEN: local-only
    ports:
      - 127.0.0.1:8080:8080

  # Replace this with your application.
  app:
    image: python:3.13-slim
    depends_on: [kafka]
    environment:
      BOOTSTRAP_SERVERS: kafka:9092,kafka:9093,kafka:9094
    command:
      - sh
      - -c
      - |
        pip install confluent-kafka && python -c "
        import os, time, confluent_kafka
        producer = confluent_kafka.Producer({'bootstrap.servers': os.environ['BOOTSTRAP_SERVERS']})
        while True: producer.produce('orders', 'one more'); producer.flush(); time.sleep(1)"
