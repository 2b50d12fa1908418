using System.Text.Json;

namespace MultiDc.Trials.Drills.Shop;

/// <summary>
/// Records what the shops have acknowledged, and computes from it what carts and stock must contain. Safe for concurrent use.
/// </summary>
internal sealed class CartLedger
{
    private readonly Lock changing = new();
    private readonly Dictionary<string, Dictionary<string, long>> lines = [];
    private readonly HashSet<string> checkedOut = [];
    private readonly Dictionary<string, long> delivered = [];

    /// <summary>The number of acknowledged changes.</summary>
    public int Acknowledged { get; private set; }

    public IReadOnlyCollection<string> Carts
    {
        get
        {
            lock (changing)
            {
                return [.. lines.Keys];
            }
        }
    }

    /// <summary>The number of lines in all carts that are not empty.</summary>
    public int Lines
    {
        get
        {
            lock (changing)
            {
                return lines.Values.Sum(static cart => cart.Count);
            }
        }
    }

    public void Delivered(string article, long count)
    {
        lock (changing)
        {
            delivered[article] = delivered.GetValueOrDefault(article) + count;
            Acknowledged++;
        }
    }

    public void Added(string cart, string article, long count)
    {
        lock (changing)
        {
            var content = lines.TryGetValue(cart, out var known) ? known : lines[cart] = [];
            content[article] = content.GetValueOrDefault(article) + count;
            if (content[article] == 0)
            {
                content.Remove(article);
            }

            Acknowledged++;
        }
    }

    public void CheckedOut(string cart)
    {
        lock (changing)
        {
            checkedOut.Add(cart);
            Acknowledged++;
        }
    }

    /// <summary>The lines that a cart must have.</summary>
    public IReadOnlyDictionary<string, long> LinesOf(string cart)
    {
        lock (changing)
        {
            return lines.TryGetValue(cart, out var content) ? new Dictionary<string, long>(content) : [];
        }
    }

    /// <summary>Describes how a cart differs from what it must be. Null if it does not.</summary>
    public string? CartProblem(string cart, bool isCheckedOut, IReadOnlyDictionary<string, long> found)
    {
        var expected = LinesOf(cart);
        bool mustBeCheckedOut;
        lock (changing)
        {
            mustBeCheckedOut = checkedOut.Contains(cart);
        }

        return isCheckedOut != mustBeCheckedOut ? $"cart {cart} is {(isCheckedOut ? "" : "not ")}checked out"
            : expected.Count == found.Count && expected.All(line => found.GetValueOrDefault(line.Key) == line.Value) ? null
            : $"cart {cart} holds {JsonSerializer.Serialize(found)} and not {JsonSerializer.Serialize(expected)}";
    }

    /// <summary>
    /// Describes why an article's stock and the carts do not add up. Null if they do. Call this only when no request is in progress.
    /// </summary>
    public string? StockProblem(string article, long count, long inCarts, long free)
    {
        lock (changing)
        {
            var bought = lines.Where(cart => checkedOut.Contains(cart.Key)).Sum(cart => cart.Value.GetValueOrDefault(article));
            var held = lines.Where(cart => !checkedOut.Contains(cart.Key)).Sum(cart => cart.Value.GetValueOrDefault(article));
            var left = delivered.GetValueOrDefault(article) - bought;
            return free >= 0 && count == left && inCarts == held && free == left - held ? null
                : $"of {article} there are {count}, {inCarts} in carts, {free} free, and not {left}, {held}, {left - held}";
        }
    }
}

/// <summary>The result of comparing carts and stock with the acknowledged changes.</summary>
/// <param name="Carts">The number of carts.</param>
/// <param name="Lines">The number of their lines.</param>
/// <param name="Acknowledged">The number of acknowledged changes.</param>
/// <param name="Violations">The differences.</param>
internal sealed record CartFindings(int Carts, int Lines, int Acknowledged, IReadOnlyList<string> Violations);
