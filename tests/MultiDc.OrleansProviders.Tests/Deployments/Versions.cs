using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>The classes of an application before a deployment.</summary>
internal static class V1
{
    [GenerateSerializer]
    internal enum Status { Open, Paid, Sent }

    [GenerateSerializer]
    internal sealed class Shipment
    {
        [Id(0)] public Status Status { get; set; }

        [Id(1)] public int Weight { get; set; }
    }

    [GenerateSerializer, Flags]
    internal enum Rights { None = 0, Read = 1, Write = 2 }

    [GenerateSerializer]
    internal sealed record Customer
    {
        [Id(0)] public string? Name { get; set; }

        [Id(1)] public List<Customer> Friends { get; set; } = [];

        [Id(2)] public Dictionary<string, Customer> Family { get; set; } = [];

        [Id(3)] public Customer? Partner { get; set; }

        /// <summary>Any content makes JSON insufficient.</summary>
        [Id(4)] public ReadOnlyMemory<byte>? Photo { get; set; }
    }

    [GenerateSerializer]
    internal sealed record Order(Status Status, Rights Rights, List<Status> History);

    [GenerateSerializer]
    internal record struct Money(int Amount);

    internal sealed class Invoice
    {
        private readonly List<int> rates = [19];
        private readonly Fee fee = new(5);
        private readonly int tax = 19;
        private int balance;

        public int Net { get; set; }

        public void Pay(int amount) => balance = amount;

        public string Describe() => $"{tax} {rates[0]} {fee.Amount} {balance}";
    }

    internal sealed class Rate
    {
        private readonly List<int> steps = [1];
        private readonly int percent = 19;

        public string Describe() => $"{percent} {steps[0]}";
    }

    internal sealed record Fee(int Amount);

    internal sealed class Wallet
    {
        public int Balance { get; set; }

        public List<string> Cards { get; set; } = [];

        public string? Note { get; set; }
    }

    internal sealed class Receipt(Fee fee, bool isFood)
    {
        private readonly int tax = 19;
        private readonly int deposit = isFood ? 2 : 1;

        public Fee Fee { get; } = fee ?? throw new ArgumentNullException(nameof(fee));

        public bool IsFood { get; } = isFood;

        public string Describe() => $"{tax} {deposit}";
    }

    internal sealed class Defaults
    {
        [JsonConverter(typeof(StringEnumConverter))]
        public Status Status { get; set; }

        public (int Width, int Height) Size { get; set; }

        public int Seats { get; set => field = Math.Abs(value); }
    }

    internal sealed class Team
    {
        public Player? Captain { get; set; }

        public Player? Keeper { get; set; }

        public List<Player> Players { get; set; } = [];
    }

    internal sealed class Player
    {
        public string Name { get; set; } = "";

        public Player? Mentor { get; set; }
    }

    internal sealed class Account
    {
        public string? Name { get; set; }

        [JsonIgnore]
        public string? Phone { get; set; }
    }
}

/// <summary>The same classes after it.</summary>
internal static class V2
{
    [GenerateSerializer]
    internal enum Status { Draft, Sent, Open, Paid }

    [GenerateSerializer]
    internal sealed class Shipment
    {
        [Id(0)] public Status Status { get; set; }

        [Id(2)] public Status Next { get; set; } = Status.Sent;
    }

    [GenerateSerializer, Flags]
    internal enum Rights { None = 0, Share = 1, Read = 2, Write = 4 }

    [GenerateSerializer]
    internal sealed record Customer
    {
        [Id(0)] public string? Name { get; set; }

        [Id(1)] public List<Customer> Friends { get; set; } = [];

        [Id(2)] public Dictionary<string, Customer> Family { get; set; } = [];

        [Id(3)] public Customer? Partner { get; set; }

        [Id(4)] public ReadOnlyMemory<byte>? Photo { get; set; }

        [Id(5)] public string? Phone { get; set; } = "none";

        [Id(6)] public Card? Card { get; set; }

        [Id(20)] public Customer? BestFriend { get; set; }
    }

    [GenerateSerializer]
    internal sealed record Card
    {
        [Id(0)] public decimal Limit { get; set; }

        [Id(1)] public DateTimeOffset Issued { get; set; }

        [Id(2)] public List<string> Tags { get; set; } = ["new"];

        [Id(3)] public int Level { get; set; } = 1;
    }

    [GenerateSerializer]
    internal sealed record Order(Status Status, Rights Rights, List<Status> History);

    [GenerateSerializer]
    internal record struct Money(int Amount, string? Currency);

    internal sealed class Invoice
    {
        private readonly List<int> rates = [21];
        private readonly Fee fee = new(6);
        private readonly int tax = 21;
#pragma warning disable IDE1006 // The name is what has changed.
        private readonly int _balance = -1;
#pragma warning restore IDE1006

        public int Net { get; set; }

        public string Describe() => $"{tax} {rates[0]} {fee.Amount} {_balance}";
    }

    internal sealed class Rate
    {
        private readonly List<int> steps = [2];
        private readonly int percent = 21;

        public string Describe() => $"{percent} {steps[0]}";
    }

    internal sealed record Fee(int Amount);

    internal sealed class Wallet
    {
        private readonly List<string> cards = [];
        private int balance;

        public int Balance => balance;

        public IReadOnlyList<string> Cards => cards.AsReadOnly();

        public string? Note { get; set; }

        public void Pay(int amount) => balance -= amount;
    }

    internal sealed class Receipt(Fee fee, bool isFood)
    {
        private readonly int tax = 21;
        private readonly int deposit = isFood ? 3 : 1;

        public Fee Fee { get; } = fee ?? throw new ArgumentNullException(nameof(fee));

        public bool IsFood { get; } = isFood;

        public string Describe() => $"{tax} {deposit}";
    }

    internal sealed class Defaults
    {
        [JsonConverter(typeof(StringEnumConverter))]
        public Status Status { get; set; }

        public (int Width, int Height) Size { get; set; } = (3, 4);

        public int Seats { get; set => field = Math.Abs(value); } = 5;
    }

    internal sealed class Team
    {
        [JsonIgnore]
        public Player? Captain { get; set; }

        public List<Player> Players { get; set; } = [];
    }

    internal sealed class Player
    {
        public string Name { get; set; } = "";

        public Player? Mentor { get; set; }
    }

    internal sealed class Account
    {
        public string? Name { get; set; }

        public string? Phone { get; set; }
    }
}
