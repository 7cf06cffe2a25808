import{a,b}from"./chunk-MKBCOGJI.js";import"./chunk-THRYQK2R.js";import"./chunk-EQIVKX5D.js";export{b as Earlier,a as Missed};
