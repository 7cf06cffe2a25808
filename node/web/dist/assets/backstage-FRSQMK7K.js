import{a,b,c}from"./chunk-2BAZTTON.js";import"./chunk-YQZJV3KV.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
