// The names by which the build selects the functions that it compiles for size.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unusedNames } from '../../../scripts/setup/cold-code.mjs';
import { pathOf } from '../../../scripts/setup/symbol-paths.mjs';

test('a function is named by the module that defines it', () => {
  for (const [symbol, demangled, expected] of [
    [
      '_RNvMNtNtCsi2fS8En4VxE_9snowglobe7cluster9fast_pathNtB4_7Cluster10fast_write',
      '<snowglobe::cluster::Cluster>::fast_write',
      'snowglobe::cluster::fast_path::<impl snowglobe::cluster::Cluster>::fast_write',
    ],
    [
      '_RNvMs_NtNtCsi2fS8En4VxE_9snowglobe4runs6writerNtB4_9RunWriter3add',
      '<snowglobe::runs::writer::RunWriter>::add',
      'snowglobe::runs::writer::RunWriter::add',
    ],
    [
      '_RNvXNtNtCsi2fS8En4VxE_9snowglobe5error10annotationNtB2_15AnnotationFaultNtNtCs5xKyDsTM49L_4core3fmt7Display3fmt',
      '<snowglobe::error::annotation::AnnotationFault as core::fmt::Display>::fmt',
      '<snowglobe::error::annotation::AnnotationFault as core::fmt::Display>::fmt',
    ],
    [
      '_RINvNtNtCsi2fS8En4VxE_9snowglobe7request8dispatch6stagedNtNtNtB4_6inputs7batches12BatchGetItemNCNvMss_NtB4_9operationNtB1C_9Operation4plans_0EB6_',
      'snowglobe::request::dispatch::staged::<snowglobe::request::inputs::batches::BatchGetItem, <snowglobe::request::operation::Operation>::plan::{closure#1}>',
      'snowglobe::request::dispatch::staged',
    ],
    [
      '_RINvXNtNtCs6o42lV6f4xP_5alloc3vec14spec_from_elemNtNtCsi2fS8En4VxE_9snowglobe5table6CountsNtB3_12SpecFromElem9from_elemNtNtB7_5alloc6GlobalEBP_',
      '<snowglobe::table::Counts as alloc::vec::spec_from_elem::SpecFromElem>::from_elem::<alloc::alloc::Global>',
      'alloc::vec::spec_from_elem::<impl alloc::vec::spec_from_elem::SpecFromElem for snowglobe::table::Counts>::from_elem',
    ],
  ])
    assert.equal(pathOf(symbol, demangled), expected);
});

test('a name in a list that selects no function is reported', () => {
  const pattern = /^snowglobe::(?:btree|moved|runs::(?:block|gone)|admin(?!::(?:fill|lost)))\b/;
  const paths = ['btree::get', 'runs::block::read', 'admin::create', 'admin::fill::step'].map((path) => `snowglobe::${path}`);
  assert.deepEqual(unusedNames(pattern, paths), ['moved', 'gone', 'lost']);
});
