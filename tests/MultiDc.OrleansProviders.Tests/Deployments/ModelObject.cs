using System.Collections;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>What must be stored of one object: the last value of each member that any version has written. It knows no format.</summary>
internal sealed class ModelObject
{
    private readonly Dictionary<int, object?> values = [];

    /// <summary>Asserts that a version has read these values, and its initial ones for the members that were never stored.</summary>
    public void Check(StateVersion version, object actual, string path)
    {
        foreach (var member in MembersOf(version, actual))
        {
            var expected = values.GetValueOrDefault(member.Key, InitialOf(member));
            var value = StateVersion.Get(actual, member);
            var place = $"{path}.{member.Name}";
            if (member.Kind == MemberKind.Status)
            {
                // A version cannot name a status that it lacks. The other one checks that it is still stored.
                Assert.True(!version.Statuses.Contains(expected) || expected!.Equals($"{value}"), $"{place} is {value}, not {expected}.");
            }
            else if (member.Kind is MemberKind.Number or MemberKind.Text || expected is null || value is null)
            {
                Assert.True(Equals(expected, value), $"{place} is <{value}>, not <{expected}>.");
            }
            else
            {
                var (models, items) = (ItemsOf(expected), ItemsOf(value));
                Assert.True(models.Keys.SequenceEqual(items.Keys), $"{place} has other items.");
                Assert.All(models, one => ((ModelObject)one.Value).Check(version, items[one.Key], $"{place}[{one.Key}]"));
            }
        }
    }

    /// <summary>Makes one random change in both this model and the object.</summary>
    public void Change(StateVersion version, object actual, Random random)
    {
        var members = MembersOf(version, actual);
        var member = members[random.Next(members.Count)];
        if (member.Kind is MemberKind.Number or MemberKind.Text or MemberKind.Status)
        {
            var value = values[member.Key] = version.AnyValue(member.Kind, random);
            StateVersion.Set(actual, member, member.Kind == MemberKind.Status ? Enum.Parse(version.Status, (string)value!) : value);
            return;
        }

        values.TryAdd(member.Key, InitialOf(member));
        var (model, content) = (values[member.Key], StateVersion.Get(actual, member));
        var items = ItemsOf(content);
        var key = items.Keys.ElementAtOrDefault(random.Next(items.Count + 1));
        if (key is null)
        {
            Add(member, actual, model, Activator.CreateInstance(version.Item)!, random);
        }
        else if (random.Next(4) > 0)
        {
            ((ModelObject)ItemsOf(model)[key]).Change(version, items[key], random);
        }
        else
        {
            Remove(member, actual, model, key);
        }
    }

    /// <summary>A write stores the initial value of each member that was not stored before.</summary>
    public void NoteWrite(StateVersion version, List<MemberSpec> members)
    {
        foreach (var member in members)
        {
            values.TryAdd(member.Key, InitialOf(member));
            foreach (ModelObject item in member.Kind >= MemberKind.Item ? ItemsOf(values[member.Key]).Values : [])
            {
                item.NoteWrite(version, version.ItemMembers);
            }
        }
    }

    public ModelObject Copy()
    {
        var copy = new ModelObject();
        foreach (var (key, value) in values)
        {
            copy.values[key] = value switch
            {
                ModelObject item => item.Copy(),
                List<ModelObject> list => list.ConvertAll(static one => one.Copy()),
                Dictionary<string, ModelObject> named => named.ToDictionary(static one => one.Key, static one => one.Value.Copy()),
                _ => value,
            };
        }

        return copy;
    }

    private static List<MemberSpec> MembersOf(StateVersion version, object actual) =>
        actual.GetType() == version.State ? version.StateMembers : version.ItemMembers;

    private static object? InitialOf(MemberSpec member) => member.Kind switch
    {
        MemberKind.List => new List<ModelObject>(),
        MemberKind.Dictionary => new Dictionary<string, ModelObject>(),
        _ => member.Initial,
    };

    private static SortedList<object, object> ItemsOf(object? content) => new(content switch
    {
        null => [],
        IList list => list.Cast<object>().Index().ToDictionary(static one => (object)one.Index, static one => one.Item),
        IDictionary named => named.Keys.Cast<object>().ToDictionary(static key => key, key => named[key]!),
        _ => new Dictionary<object, object> { [0] = content },
    });

    private void Add(MemberSpec member, object actual, object? model, object item, Random random)
    {
        var content = StateVersion.Get(actual, member);
        if (model is IList list)
        {
            var index = random.Next(list.Count + 1);
            list.Insert(index, new ModelObject());
            ((IList)content!).Insert(index, item);
        }
        else if (model is IDictionary named)
        {
            var key = $"key{random.Next()}";
            named.Add(key, new ModelObject());
            ((IDictionary)content!).Add(key, item);
        }
        else if (model is null)
        {
            values[member.Key] = new ModelObject();
            StateVersion.Set(actual, member, item);
        }
    }

    private void Remove(MemberSpec member, object actual, object? model, object key)
    {
        var content = StateVersion.Get(actual, member);
        if (model is IList list)
        {
            list.RemoveAt((int)key);
            ((IList)content!).RemoveAt((int)key);
        }
        else if (model is IDictionary named)
        {
            named.Remove(key);
            ((IDictionary)content!).Remove(key);
        }
        else
        {
            values[member.Key] = null;
            StateVersion.Set(actual, member, null);
        }
    }
}
