namespace MultiDc.StateCorpus.States.Generated;

[GenerateSerializer]
public sealed class Box<T>
{
    [Id(0)] public T Payload { get; set; } = default!;
}

public static class Box
{
    public static Box<T> Of<T>(T payload) => new() { Payload = payload };
}

[GenerateSerializer]
public sealed record Person(string Name, int Age);

[GenerateSerializer]
public readonly record struct Money(decimal Amount, string Currency);

[GenerateSerializer]
public sealed record Retry(int Attempts = 3, string? Queue = "default");

[GenerateSerializer]
public sealed record Ticket
{
    [Id(0)] public int Seat;

    [Id(1)] public required string Title { get; init; }
}

[GenerateSerializer]
public sealed class Counter
{
    [Id(0)] private int count;

    public void Raise() => count++;

    public int Current() => count;
}

[GenerateSerializer]
public sealed class Order
{
    [Id(0)] private readonly List<string> lines = [];

    [Id(1)] public bool IsShipped { get; private set; }

    public IReadOnlyList<string> Lines => lines.AsReadOnly();

    public void Add(string line) => lines.Add(line);

    public void Ship() => IsShipped = true;
}

[GenerateSerializer]
public sealed class Stamped(int seed)
{
    [Id(0)] public int Number { get; } = seed;
}

[GenerateSerializer]
public sealed class PartlyMarked
{
    [Id(0)] public int Marked { get; set; }

    public int Unmarked { get; set; }
}

[GenerateSerializer]
public class Hidden
{
    [Id(0)] public int Code { get; set; }
}

[GenerateSerializer]
public sealed class Hiding : Hidden
{
    [Id(0)] public new string? Code { get; set; }
}

[GenerateSerializer]
public sealed class Page : List<int>
{
    [Id(0)] public int Total { get; set; }
}

[GenerateSerializer]
public sealed class Entity
{
    [Id(0)] public int Id { get; set; }

    [Id(1)] public string? Name { get; private set; }

    public void Rename(string name) => Name = name;

    public override bool Equals(object? obj) => obj is Entity other && other.Id == Id;

    public override int GetHashCode() => Id;
}

public interface IPet;

public interface IUser : IGrainWithStringKey
{
    Task PingAsync();
}

[GenerateSerializer]
public record Animal : IPet
{
    [Id(0)] public string? Name { get; set; }
}

[GenerateSerializer]
public sealed record Dog : Animal
{
    [Id(0)] public int Tricks { get; set; }
}

[GenerateSerializer]
public sealed record Team(List<Team> Rivals);

[GenerateSerializer]
public sealed class Node
{
    [Id(0)] public Node? Next { get; set; }

    [Id(1)] public List<Node> Children { get; set; } = [];

    public static Node Chain(int length) => new() { Next = length > 1 ? Chain(length - 1) : null };

    public int Length() => 1 + (Next?.Length() ?? 0);
}
