using System.ComponentModel;
using System.Runtime.Serialization;
using Microsoft.Extensions.Logging;

namespace MultiDc.StateCorpus.States.Generated;

[GenerateSerializer]
public sealed class Preferences
{
    [Id(0)] public bool IsActive { get; set; } = true;

    [Id(1)] public int Limit { get; set; } = 10;

    [Id(2)] public string? Note { get; set; } = "none";

    [Id(3)] public List<string>? Tags { get; set; } = ["new"];

    [Id(4)] public int? Quota { get; set; } = 5;
}

[GenerateSerializer]
public sealed class Profile
{
    [Id(0)] public Box<int> Limits { get; set; } = Box.Of(10);

    [Id(1)] public Guid Id { get; set; } = Guid.NewGuid();

    [Id(2)] public Animal Pet { get; set; } = new Dog { Tricks = 1 };

    [Id(3), DefaultValue(5)] public int Level { get; set; }
}

[GenerateSerializer]
public sealed class SharesDefaults
{
    private static readonly List<string> Defaults = ["guest"];

    [Id(0)] public List<string> Roles { get; set; } = Defaults;
}

[GenerateSerializer]
public sealed class Contact
{
    [Id(0)] private string? phone;
    [Id(1)] private bool hasPhone;

    [Id(2)] public bool IsActive { get; set; } = true;

    public bool HasPhone => hasPhone;

    public string? Phone
    {
        get => phone;
        set
        {
            phone = value;
            hasPhone = true;
        }
    }
}

[GenerateSerializer]
public sealed class ContactWithUnmarkedFlag
{
    [Id(0)] private string? phone;
    private bool wasSet;

    public bool HasPhone => wasSet;

    public string? Phone
    {
        get => phone;
        set
        {
            phone = value;
            wasSet = true;
        }
    }
}

[GenerateSerializer]
public sealed class Validated
{
    [Id(0)] private int quantity;
    [Id(1)] private string? name;

    [Id(2)] public bool IsActive { get; set; } = true;

    public int Quantity { get => quantity; set => quantity = value > 0 ? value : throw new ArgumentOutOfRangeException(nameof(value)); }

    public string? Name { get => name; set => name = value!.Trim(); }
}

[GenerateSerializer]
public sealed class Versioned
{
    [Id(0)] private string? title;

    [Id(1)] public int Edits { get; set; }

    public string? Title
    {
        get => title;
        set
        {
            title = value;
            Edits++;
        }
    }
}

[GenerateSerializer]
public sealed class Busy
{
    private readonly Lock gate = new();
    private readonly SemaphoreSlim turn = new(1);
    private readonly CancellationTokenSource stopping = new();
    private readonly Guid instance = Guid.NewGuid();
    private readonly Dictionary<string, string> greetings = [];
    private IServiceProvider? services;
    private ILogger? logger;
    private bool isDirty;
    [Id(0)] private string? name;

    public event EventHandler? Changed;

    [Newtonsoft.Json.JsonIgnore, System.Text.Json.Serialization.JsonIgnore]
    public int Scratch { get; set; }

    public string? Name
    {
        get => name;
        set
        {
            name = value;
            isDirty = true;
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }

    public void AcceptChanges() => isDirty = false;

    public void Attach(IServiceProvider provider, ILogger log)
    {
        services = provider;
        logger = log;
    }

    public string Greet(string word) => greetings.GetValueOrDefault(word) ?? (greetings[word] = $"{word}, {name}");

    public object?[] Diagnose() => [gate.IsHeldByCurrentThread, turn, stopping, instance, services, logger, isDirty];
}

[GenerateSerializer]
public sealed class Computing
{
    private int? sum;

    [Id(0)] public List<int> Items { get; set; } = [];

    public int Sum => sum ??= Items.Sum();

    public int[] Doubled => [.. Items.Select(static item => 2 * item)];

    public Guid Fresh => Guid.NewGuid();
}

[GenerateSerializer]
public sealed class Indexed
{
    private readonly HashSet<string> index = [];

    [Id(0)] public List<string> Names { get; set; } = [];

    public void Add(string name)
    {
        Names.Add(name);
        index.Add(name);
    }

    public bool Has(string name) => index.Contains(name);

    [OnDeserialized]
    private void Rebuild(StreamingContext context) => index.UnionWith(Names);
}

[GenerateSerializer]
public sealed class Connection
{
    [Id(0)] public string? User { get; set; }

    [Id(1)] public bool IsOnline { get; set; }

    [Id(2)] public ReadOnlyMemory<byte> Token { get; set; }

    [OnDeserialized]
    private void Reset(StreamingContext context) => IsOnline = false;
}

[GenerateSerializer]
public sealed class Monitored
{
    private readonly DateTime loadedAt = DateTime.UtcNow;
    private int reads;

    [Id(0)] public Box<int> Content { get => field ??= new(); set; }

    public long AgeTicks => (DateTime.UtcNow - loadedAt).Ticks;

    public int CountReads() => reads;

    public int Read()
    {
        reads++;
        return Content.Payload;
    }
}
