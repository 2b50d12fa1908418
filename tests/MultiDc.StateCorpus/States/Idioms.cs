using System.Collections;
using System.Collections.ObjectModel;
using System.Diagnostics;
using System.Runtime.Serialization;

namespace MultiDc.StateCorpus.States.Generated;

[GenerateSerializer]
public sealed class Observed
{
    private int additions;

    public Observed() => Items.CollectionChanged += (_, _) => additions++;

    [Id(0)] public ObservableCollection<int> Items { get; } = [];

    public bool NoticesAnAddition()
    {
        var before = additions;
        Items.Add(0);
        Items.RemoveAt(Items.Count - 1);
        return additions > before;
    }
}

[GenerateSerializer]
public sealed class Viewed
{
    public Viewed() => View = Items.AsReadOnly();

    [Id(0)] public List<int> Items { get; } = [];

    [Newtonsoft.Json.JsonIgnore, System.Text.Json.Serialization.JsonIgnore]
    public IReadOnlyList<int> View { get; }
}

[GenerateSerializer]
public sealed class Wired
{
    private Func<int>? read;
    [Id(0)] private Box<int>? source;

    public Box<int>? Source
    {
        get => source;
        set
        {
            source = value;
            read = () => value!.Payload;
        }
    }

    public int Read() => read!();
}

[GenerateSerializer]
public sealed class SetterIndexed
{
    private HashSet<string> index = [];
    [Id(0)] private string[] names = [];

    public string[] Names
    {
        get => names;
        set
        {
            names = value;
            index = [.. value];
        }
    }

    public bool Has(string name) => index.Contains(name);
}

[GenerateSerializer]
public sealed class Greeting(string name)
{
    private readonly Lazy<string> text = new(() => $"Hello, {name}");

    [Id(0)] public string Name { get; } = name;

    public string Say() => text.Value;
}

[GenerateSerializer]
public sealed class Aggregate
{
    private readonly List<object> pending = [];

    [Id(0)] public int Total { get; set; }

    public IReadOnlyList<object> Pending => pending.ToArray();

    public void Raise(object change) => pending.Add(change);
}

[GenerateSerializer]
public sealed class Timed
{
    private readonly Stopwatch watch = Stopwatch.StartNew();
    private readonly TaskCompletionSource done = new();
    private readonly WeakReference<object> owner = new(new());

    [Id(0)] public int Count { get; set; }

    public bool IsBusy => watch.IsRunning && !done.Task.IsCompleted && owner is not null;
}

[GenerateSerializer]
public sealed class Touched
{
    [Id(0)] private string? name;

    [Id(1)] public DateTime ChangedAt { get; set; }

    public string? Name
    {
        get => name;
        set
        {
            name = value;
            ChangedAt = DateTime.UtcNow;
        }
    }
}

[GenerateSerializer]
public sealed class HashCaching
{
    private int hash;

    [Id(0)] public string Code { get; set; } = "";

    public override bool Equals(object? obj) => obj is HashCaching other && other.Code == Code;

    public override int GetHashCode() => hash != 0 ? hash : hash = Code.GetHashCode();
}

[GenerateSerializer]
public sealed class Friend
{
    [Id(0)] public HashSet<Friend> Friends { get; set; } = [];

    [Id(1)] public int Id { get; set; }

    public override bool Equals(object? obj) => obj is Friend other && other.Id == Id;

    public override int GetHashCode() => Id;
}

[GenerateSerializer]
public sealed class Packing
{
    private List<string> words = [];

    [Id(0)] public string Packed { get; set; } = "";

    public List<string> Words() => words;

    [OnSerializing]
    private void Pack(StreamingContext context) => Packed = string.Join(' ', words);

    [OnDeserialized]
    private void Unpack(StreamingContext context) => words = [.. Packed.Split(' ')];
}

[GenerateSerializer]
public sealed class RecentNumbers : IEnumerable<int>
{
    [Id(0)] private readonly Queue<int> numbers = new();

    [Id(1)] public int Capacity { get; set; } = 2;

    public void Add(int number) => numbers.Enqueue(number);

    public IEnumerator<int> GetEnumerator() => numbers.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

[GenerateSerializer]
public sealed class Headers() : Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);

[GenerateSerializer]
public struct Limited()
{
    [Id(0)] public int Limit { get; set; } = 10;
}

[GenerateSerializer]
public sealed class Tiered
{
    private static readonly Box<int> Free = Box.Of(1);
    private static readonly Box<int> Paid = Box.Of(2);
    private Box<int> plan = Free;

    [Id(0)] public bool IsPaid { get => plan == Paid; set => plan = value ? Paid : Free; }
}
