import{a,b,c}from"./chunk-LZGFU3R6.js";import"./chunk-RBW4NOWH.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
