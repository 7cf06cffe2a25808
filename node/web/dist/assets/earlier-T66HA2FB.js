import{b as a,c as b}from"./chunk-36RWAF6K.js";import"./chunk-3ADHKOQC.js";import"./chunk-K3XAGMNV.js";import"./chunk-W5L2V7OW.js";export{a as CatchUpBar,b as Earlier};
