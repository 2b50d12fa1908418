using System.Text;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Console;

/// <summary>Finds shards in what the silos have reported.</summary>
internal static class ShardSearch
{
    /// <summary>The most shards in an answer.</summary>
    public const int PageSize = 50;

    /// <summary>Returns a part of the shards.</summary>
    /// <param name="picture">What the silos have reported.</param>
    /// <param name="keyspace">Only those of this keyspace. Null or empty: all.</param>
    /// <param name="skip">How many to leave out.</param>
    public static ShardPage List(SystemPicture picture, string? keyspace, int skip)
    {
        var all = picture.Table.WorstFirst;
        var wanted = string.IsNullOrEmpty(keyspace) ? all : [.. all.Where(shard => Names.KeyspaceOf(shard.Id.Keyspace) == keyspace)];
        return new([.. wanted.Skip(skip).Take(PageSize).Select(ShardOverview.Of)], wanted.Count);
    }

    /// <summary>Finds the shard of a key.</summary>
    public static KeyPlace Find(SystemPicture picture, KeyQuestion question)
    {
        if (!picture.Ring.TryGetKeyspace(question.Keyspace ?? "", out var keyspace))
        {
            return new(null, $"there is no keyspace '{question.Keyspace}'");
        }

        var key = Encoding.UTF8.GetBytes(question.Key ?? "");
        if (KeyLimits.DescribeKeyProblem(key) is { } problem)
        {
            return new(null, problem);
        }

        var shard = keyspace.ShardOf(key);
        return picture.Shards.FirstOrDefault(one => one.Id == shard) is { } found
            ? new(ShardOverview.Of(found), null)
            : new(null, "this silo does not know the shard yet");
    }
}
